using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;

namespace GaleLb.DataPlane.Tests.Support;

public sealed class SpareProgramsTests
{
    [RootFact]
    public void NextLab_OfTheSameKind_HasTheSameProgramsAndNothingOfTheLastTest()
    {
        string[] programs;
        using (Lab first = new())
        {
            first.StartServers();
            KernelDataPlane used = first.StartAndApply(OptionsOf(first));
            using TcpClient connection = first.Open();
            used.ListFlows(FlowFilter.Everything, 10).Should().NotBeEmpty();
            programs = ProgramsOf(first);
        }

        using Lab next = new();
        KernelDataPlane plane = next.StartDataPlane(OptionsOf(next));

        ProgramsOf(next).Should().NotBeEmpty().And.BeEquivalentTo(programs);
        plane.ListFlows(FlowFilter.Everything, 10).Should().BeEmpty();
        plane.ReadCounters().Reasons.Single(r => r.Reason == "forwarded_l4").Packets.Should().Be(0);
        next.Connect(Lab.VipOne, 1).Should().Equal("ConnectionRefused");
    }

    /// <summary>No other test has this size.</summary>
    private static DataPlaneOptions OptionsOf(Lab lab) => lab.Options() with { HalfOpenFlows = 8191 };

    /// <summary>The names depend on the ids of all maps.</summary>
    private static string[] ProgramsOf(Lab lab) => [.. new DirectoryInfo(lab.PinDirectory).GetFiles("loaded-*").Select(pin => pin.Name)];
}
