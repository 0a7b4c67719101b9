using System.Reflection;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Layout;

/// <summary>Compares C# with the types, maps and programs of the compiled objects. Opening an object needs no privileges.</summary>
public sealed class LayoutTests : IDisposable
{
    private readonly BpfObject _obj = GaleObject.OpenTraced(PublicHook.Xdp);

    public void Dispose() => _obj.Dispose();

    /// <summary>If this environment variable is set, the test writes the file instead of comparing it.</summary>
    private const string WriteVariable = "GALELB_WRITE_LAYOUT";

    [Fact]
    public void Types_AsCommitted_AreThoseOfTheCompiledObjects()
    {
        string root = typeof(LayoutTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .Single(a => a.Key == "RepositoryRoot").Value!;
        string path = Path.Combine(root, "src/GaleLb.DataPlane/Layout/BpfLayout.cs");
        string layout = LayoutSource.Write(Path.Combine(root, "bpf"));
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable(WriteVariable)))
            File.WriteAllText(path, layout);

        (File.ReadAllText(path) == layout)
            .Should().BeTrue(
                $"{path} must have the types of the objects: {WriteVariable}=1 ./build.sh test DataPlane --filter Layout writes it");
    }

    [Theory]
    [InlineData("gale_forwarding", "GALE_FORWARD_", typeof(ForwardingMode))]
    [InlineData("gale_hash", "GALE_HASH_", typeof(HashPolicy))]
    [InlineData("gale_refusal", "GALE_REFUSE_", typeof(RefusalPolicy))]
    public void Enum_OfTheState_EqualsTheCompiledOne(string name, string prefix, Type mirror)
    {
        Dictionary<string, long> compiled = _obj.Btf.Find(name, BtfKind.Enum)!.Enumerators
            .ToDictionary(e => e.Name[prefix.Length..].Replace("_", "", StringComparison.Ordinal), e => e.Value);
        Dictionary<string, long> written = Enum.GetNames(mirror)
            .ToDictionary(n => n.ToUpperInvariant(), n => Convert.ToInt64(Enum.Parse(mirror, n)));
        written.Should().BeEquivalentTo(compiled);
    }

    [Fact]
    public void Limits_OfTheState_EqualTheCompiledOnes() =>
        (GaleLimit.RingSlots, GaleLimit.NodesMax)
            .Should().Be((State.Forwarding.ForwardingTable.RingSlots, State.Forwarding.ForwardingTable.NodesMax));

    [Fact]
    public void Maps_OfTheObjectThatForwards_AreThoseOfTheTracedOneButItsOwn()
    {
        using BpfObject plain = GaleObject.Open(PublicHook.Xdp);
        Names(plain).Should().BeEquivalentTo(Names(_obj).Except(GaleObject.TraceMaps));

        // The names of sections that the compiler creates contain the name of the object.
        static IEnumerable<string> Names(BpfObject of) => of.Maps.Where(m => !m.IsSection).Select(m => m.Name);
    }

    [Fact]
    public void Programs_InCSharp_AreInTheObjects()
    {
        using BpfObject move = GaleObject.OpenMove(), copies = GaleObject.OpenCopies();
        _obj.Programs.Should().Contain([GaleObject.XdpPublic, GaleObject.XdpPass, GaleObject.TcPrivate, GaleObject.Sweep, GaleObject.End]);
        move.Programs.Should().Equal(GaleObject.Move);
        copies.Programs.Should().Equal(GaleObject.Copy);
        copies.Map("copies").MaxEntries.Should().Be(FlowCopier.StepSize);
    }
}
