using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Tests.Layout;

/// <summary>Compares the C# structs with the BTF of the compiled object for nodes.</summary>
public sealed class NodeLayoutTests : IDisposable
{
    private readonly BpfObject _obj = GaleNodeObject.Open();

    public void Dispose() => _obj.Dispose();

    [Fact]
    public void Object_HasTheProgramAndItsMaps()
    {
        _obj.Programs.Should().Equal(GaleNodeObject.XdpUnwrap, GaleNodeObject.TcUnwrap);
        BpfMapDefinition addresses = _obj.Map(GaleNodeObject.Addresses), outcomes = _obj.Map(GaleNodeObject.Outcomes);
        (addresses.Type, addresses.KeySize, addresses.ValueSize).Should().Be((BpfMapType.Hash, 16, sizeof(GaleNodeRole)));
        (outcomes.Type, outcomes.KeySize, outcomes.ValueSize).Should().Be((BpfMapType.PerCpuArray, sizeof(uint), 16));
    }
}
