using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>A service leaves slots of the flow table to others only if there are any.</summary>
public sealed class TableShareFlagTests
{
    [RootFact]
    public void Apply_SecondServiceComesAndGoes_SetsAndClearsTheFlag()
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Tc));
        ForwardingTable one = Tables.TwoNodes().With(definition => definition with { Name = "one" });
        ServiceRow first = one.Services[0];
        ServiceRow second = first with { Id = new ServiceId(99), Definition = first.Definition with { Name = "two", Port = 4_444 } };

        bool[] flags = [Apply(one), Apply(one with { Services = one.Services.Add(second) }), Apply(one)];

        flags.Should().Equal(false, true, false);

        bool Apply(ForwardingTable table)
        {
            lab.Balancer.Do(() => plane.Apply(table));
            using BpfMap config = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
            config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
            return settings.Flags.HasFlag(GaleConfigFlag.SeveralL4);
        }
    }
}
