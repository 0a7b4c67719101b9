using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.NextHops;

/// <summary>Tests with a real kernel that rejects requests or does not report changes.</summary>
public sealed class NextHopMonitorTests
{
    private static readonly ImmutableArray<NodeRow> Nodes = [.. Enumerable.Range(0, 3)
        .Select(i => Tables.Node(i, IPAddress.Parse($"10.74.0.{i + 2}")))];

    private readonly ConcurrentDictionary<int, GaleNextHop> _written = [];
    private readonly ManualTime _time = new();
    private readonly ConcurrentQueue<Action> _meanwhile = [];
    private int _refusals;

    [RootFact]
    public void SetNodes_AfterItBrokeOff_AsksForTheNodesThatWereLeft()
    {
        using NetworkNamespace space = Space();
        using NextHopMonitor monitor = Start(space, inherit: node => node.Index.Value == 1 ? Refuse() : default);
        _refusals = 1;
        FluentActions.Invoking(() => monitor.SetNodes(Nodes)).Should().Throw<BpfException>();

        monitor.SetNodes(Nodes);

        monitor.Status.Should().OnlyContain(s => s.Resolved);
        _written.Values.Should().HaveCount(3).And.OnlyContain(h => h.State == GaleNextHopState.Resolved);
    }

    [RootFact]
    public void NextHops_AfterTheKernelRefusedOnce_AreFollowedOn()
    {
        using NetworkNamespace space = Space();
        using NextHopMonitor monitor = Start(space);
        monitor.SetNodes(Nodes);
        _refusals = 1;

        ChangeMac(space);

        _refusals.Should().Be(0);
        Wait.Until(() => monitor.Failure is null, "nothing more to warn of");
    }

    [RootTheory]
    [InlineData("new", true)]
    [InlineData("replaces another", true)]
    [InlineData("returns", true)]
    [InlineData("stays", false)]
    [InlineData("in the first table", false)]
    [InlineData("shares a machine", false)]
    [InlineData("on a replica", false)]
    [InlineData("fixed", false)]
    public void SetNodes_KernelMayKnowAFormerMachine_AsksForTheMacAddressAgain(string node, bool asks)
    {
        using NetworkNamespace space = Space();
        NodeRow row = Tables.Node(3, IPAddress.Parse("10.74.0.50")), other = Tables.Node(4, row.Address);
        space.Ip($"neigh add {row.Address} lladdr 02:00:00:00:00:50 dev priv0 nud {(node == "fixed" ? "permanent" : "reachable")}");
        using NextHopMonitor monitor = Start(space);
        if (node == "on a replica")
            monitor.SetReplicas(new OtherReplicas([new PeerAddress("lb-2", row.Address, IsIntroduced: true)], []));
        monitor.SetNodes(node switch
        {
            "returns" => [row with { Flows = NodeFlows.KeepConnections }],
            "stays" => [row],
            "in the first table" => [],
            "replaces another" or "shares a machine" => [other],
            _ => Nodes,
        });

        monitor.SetNodes([row, node == "shares a machine" ? other : Nodes[0]]);

        Shell.Run("ip", "-n", space.Name, "neigh", "show", $"{row.Address}")
            .Should().MatchRegex(asks ? "INCOMPLETE|FAILED" : "02:00:00:00:00:50");
        _written[3].DestinationMac.Should().Be(new MacAddress(2, 0, 0, 0, 0, 0x50), "packets keep their next hop until there is an answer");
    }

    /// <summary>The kernel reports changes of routes, but not of routing rules.</summary>
    [RootFact]
    public void Route_ThatChangesUnannounced_IsFoundThoughANodeIsDead()
    {
        using NetworkNamespace space = Space();
        using NextHopMonitor monitor = Start(space);
        monitor.SetNodes([.. Nodes, Tables.Node(3, IPAddress.Parse("10.74.0.99"))]);
        monitor.Status.Count(s => s.Resolved).Should().Be(3);
        ChangeMac(space); // By then all that was announced at the start is read.

        space.Ip("rule add to 10.74.0.2 prohibit");

        Wait.Until(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(150));
                return monitor.Status[0].Problem is not null;
            },
            "the rule noticed");
        monitor.Status[0].Problem.Should().Be("no route to 10.74.0.2: EACCES (Permission denied)");
    }

    /// <summary>
    /// The kernel reports only once that it drops notifications. It then continues to drop them until all stored ones have been read.
    /// </summary>
    [RootFact]
    public void Neighbour_ThatChangesRightAfterAnOverrun_IsFollowed()
    {
        using NetworkNamespace space = Space();
        using NextHopMonitor monitor = Start(space);
        monitor.SetNodes(Nodes);
        using ManualResetEventSlim overrun = new();
        _meanwhile.Enqueue(() => overrun.Wait(TimeSpan.FromSeconds(30)));
        _meanwhile.Enqueue(() => space.Ip("neigh replace 10.74.0.3 lladdr 02:00:00:00:00:77 dev priv0 nud permanent"));
        IEnumerable<string> flood =
            Enumerable.Range(0, 4000).Select(i => $"neigh replace 10.74.0.200 lladdr 02:00:00:00:01:0{i % 2} dev priv0 nud permanent");

        ChangeMac(space, 0x98);
        space.Ip([.. flood]);
        space.Ip("neigh replace 10.74.0.2 lladdr 02:00:00:00:00:99 dev priv0 nud permanent");
        overrun.Set();

        Wait.Until(() => _written[1].DestinationMac == new MacAddress(2, 0, 0, 0, 0, 0x77), "the other node's new MAC");
        _written[0].DestinationMac.Should().Be(new MacAddress(2, 0, 0, 0, 0, 0x99));
    }

    /// <summary>This happens if the kernel was booted with ipv6.disable=1.</summary>
    [Fact]
    public void Ask_WhereTheKernelDoesNotKnowTheFamily_IsThatNodesTroubleAlone() =>
        Route.Ask((_, _, what) => throw new BpfException(what, Errno.EOPNOTSUPP), IPAddress.IPv6Loopback).Refusal
            .Should().StartWith("EOPNOTSUPP");

    private static NetworkNamespace Space()
    {
        NetworkNamespace space = new($"galedp-hops-{Environment.ProcessId}-{Guid.NewGuid().ToString()[..4]}");
        try
        {
            space.Ip("link add priv0 type veth peer name far0");
            space.Ip("link set priv0 addrgenmode none up"); // An address of its own would be announced when it has been found free.
            space.Ip("link set far0 addrgenmode none up");
            space.Ip("addr add 10.74.0.1/24 dev priv0");
            foreach (NodeRow node in Nodes)
                space.Ip($"neigh add {node.Address} lladdr 02:00:00:00:00:0{node.Index.Value} dev priv0 nud permanent");
            return space;
        }
        catch
        {
            space.Dispose();
            throw;
        }
    }

    private NextHopMonitor Start(NetworkNamespace space, Func<NodeRow, GaleNextHop>? inherit = null) => space.Do(() =>
    {
        NextHopMonitor monitor = new(NatSources.Found([]), PublicHook.Xdp, Write, inherit ?? (_ => default), _ => { }, _time)
        {
            CheckHost = () => { },
            WriteSenders = _ => { },
        };
        monitor.Start();
        return monitor;
    });

    private void ChangeMac(NetworkNamespace space, byte last = 0x99)
    {
        space.Ip($"neigh replace 10.74.0.2 lladdr 02:00:00:00:00:{last:x2} dev priv0 nud permanent");
        Wait.Until(() => _written[0].DestinationMac == new MacAddress(2, 0, 0, 0, 0, last), "the node's new MAC");
    }

    private void Write(ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed)
    {
        Refuse();
        foreach ((NodeIndex node, GaleNextHop value) in changed)
            _written[node.Value] = value;
        if (_meanwhile.TryDequeue(out Action? act))
            act();
    }

    /// <summary>Returns an error for the configured number of calls.</summary>
    private GaleNextHop Refuse()
    {
        if (_refusals == 0)
            return default;
        _refusals--;
        throw new BpfException("refused", Errno.EPERM);
    }
}
