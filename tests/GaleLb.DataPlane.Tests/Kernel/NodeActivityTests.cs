using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class NodeActivityTests
{
    [RootFact]
    public void ReadActivity_OneConnection_ShowsItsNodeUntilItIsClosed()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        HashSet<string> both = ["node-0", "node-1"];
        using TcpClient client = lab.Open();
        Lab.Exchange(client);
        string node = $"node-{plane.ListFlows(FlowFilter.Everything, 1)[0].NodeIndex.Value}", other = both.Single(name => name != node);

        plane.ReadActivity(both)[node].Should().Match<NodeActivity>(a => a.HasConnections && !a.HasDatagramFlows && a.Packets > 0);
        plane.ReadActivity(both)[other].Should().Be(default(NodeActivity));
        plane.ReadActivity(new HashSet<string> { other }).Should().Equal(new Dictionary<string, NodeActivity> { [other] = default });
        client.Close();

        Wait.Until(() => !plane.ReadActivity(both)[node].HasConnections, "the connection is over");
    }

    [RootFact]
    public void FindUsedSources_OneConnection_HasItsSourceUntilItIsClosed()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        plane.FindUsedSources().Should().BeEmpty();
        using TcpClient client = lab.Open();
        Lab.Exchange(client);

        plane.FindUsedSources().Should().Equal(Lab.PrivateOne);
        client.Close();

        Wait.Until(() => plane.FindUsedSources().Count == 0, "the connection is over");
    }

    /// <summary>The reset may be a stray one. However slow this machine is, a time stamp that is ahead is a recent one.</summary>
    [RootTheory]
    [InlineData(-50_000, true)]
    [InlineData(3_000, false)]
    public void ReadActivity_ResetConnection_CountsUntilItIsSilent(int silentMs, bool counts)
    {
        using Lab lab = new();
        using KernelDataPlane plane = lab.StartAndApply(lab.Options());
        using BpfMap config = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        using FlowTable table = FlowTable.OpenPinned(lab.PinDirectory, settings.FlowSeed);
        GaleAddress address = GaleAddress.From(Lab.NodeOne);
        // The table's pass may still run, and ends the flows without a service that had begun by the time of that table.
        uint appliedMs = MonotonicClock.Milliseconds(TimeProvider.System);
        Wait.Until(() => MonotonicClock.Milliseconds(TimeProvider.System) != appliedMs, "the next millisecond");

        table.Put(
            new GaleFlowKey { Source = address, Destination = address, Protocol = 6 },
            new GaleFlow
            {
                Source = address,
                Destination = address,
                NodeGeneration = 1,
                State = GaleFlowState.Closed,
                CreatedMs = MonotonicClock.Milliseconds(TimeProvider.System),
                LastSeenMs = unchecked(MonotonicClock.Milliseconds(TimeProvider.System) - (uint)silentMs),
            });

        plane.ReadActivity(new HashSet<string> { "node-0" })["node-0"].HasConnections.Should().Be(counts);
    }
}
