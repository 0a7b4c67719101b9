using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.Probes.ProbeAnswer;
using static GaleLb.LoadBalancer.Tests.Paths.WatchedPaths;
using static GaleLb.State.Forwarding.ForwardingMode;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class ProbeFindingTests
{
    [Theory]
    [InlineData(L4, Silent, Accepted, "source_blocked", "port 8080 *source address 10.9.0.51*")]
    [InlineData(L4, Refused, Accepted, "source_blocked", "*10.9.0.51*")]
    [InlineData(L4, Silent, Unknown, "source_blocked", "*10.9.0.51*")]
    [InlineData(L4, Silent, Silent, "node_unreached", "port 8080 does not answer 10.9.0.51*")]
    [InlineData(L4, Unresolved, Unresolved, "node_unreached", "*no route to the node*")]
    [InlineData(L4, Refused, Refused, "port_closed", "*port 8080*")]
    [InlineData(L2, Refused, Accepted, "port_closed", "*203.0.113.10:80*")]
    [InlineData(L2, Silent, Accepted, "service_address_silent", "*203.0.113.10:80*")]
    [InlineData(L3, Silent, Accepted, "tunnel_silent", "*IP in IP*")]
    public async Task Round_ProbeAloneFails_WarnsUntilItPasses(
        ForwardingMode mode, ProbeAnswer onPath, ProbeAnswer direct, string code, string message)
    {
        await using WatchedPaths paths = new(mode);
        await paths.RunAsync(2);

        paths.BreakFirst(onPath, direct);
        await paths.RunAsync();
        paths.Found.Should().Equal($"{code} n1");
        paths.Monitor.Findings[0].Message.Should().Match(message);
        paths.Verdicts.Should().Equal("Fails n1");

        paths.BreakFirst(Accepted);
        (await paths.RunAsync()).Should().BeEmpty();
        paths.Verdicts.Should().BeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Round_NodeDiesAndItsCheckNotices_FindsNothing(bool isKeptByAGuard)
    {
        await using WatchedPaths paths = new() { Clients = node => node == 1 ? Repeating : Succeeding };
        paths.BreakFirst(Silent, Silent);
        (await paths.RunAsync(10)).Should().BeEmpty();

        paths.ChangeFirst(node => isKeptByAGuard ? node with { SuspectSince = default(LogTime) } : node with { NotServing = ["web"] });

        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData(L4)]
    [InlineData(L2)]
    public async Task Round_ClientsFailToo_ConfirmsUntilTheProbePasses(ForwardingMode mode)
    {
        await using WatchedPaths paths = new(mode) { Clients = node => node == 1 ? Repeating : Succeeding };
        paths.BreakFirst();
        await paths.RunAsync();
        paths.Verdicts.Should().Equal("Confirmed n1");
        paths.Monitor.Findings.Should().ContainSingle().Which.Message.Should().StartWith("clients fail: ");

        paths.ChangeFirst(node => node with { Bypassed = ["web"] });
        paths.Clients = node => node == 1 ? default : Succeeding;
        await paths.RunAsync(4);
        paths.BreakFirst(Accepted);
        await paths.RunUntilAsync(probe => probe.Node.Value == 1);

        (await paths.RunAsync()).Should().BeEmpty("the failures of clients are from before the repair");
        paths.Verdicts.Should().Equal("Works n1");
    }

    [Fact]
    public async Task Round_WhileProbesWait_SendsTheOthersOnOneThreadAtATime()
    {
        await using WatchedPaths paths = new(nodes: 20);
        TaskCompletionSource allSent = new();
        HashSet<string?> threads = [];
        paths.BeforeAnswer = _ =>
        {
            threads.Add(Thread.CurrentThread.Name);
            if (paths.Sent.Count == 20)
                allSent.SetResult();
            return allSent.Task;
        };

        await Work.Probes.RunAsync(async () => (await paths.RunAsync(2)).Should().BeEmpty()).WaitAsync(TimeSpan.FromMinutes(1));

        threads.Should().Equal("probes");
    }

    [Fact]
    public async Task Round_FirstOneWithABypassedNode_KeepsItOut()
    {
        await using WatchedPaths paths = new();
        paths.ChangeFirst(node => node with { Bypassed = ["web"] });
        paths.BreakFirst();

        await paths.RunAsync(2);

        paths.Verdicts.Should().Equal("Fails n1");
    }

    [Fact]
    public async Task Round_NoOtherNodeWorks_ConfirmsNothing()
    {
        await using WatchedPaths paths = new(L2) { Clients = _ => Repeating, Answers = p => p.ServiceAddress is null ? Accepted : Silent };
        paths.Faults.Add(new NodeFault("n1", "web", NodeFaultKind.Unprepared, "set mode"));

        await paths.RunAsync();

        paths.Verdicts.Should().Equal("Fails n1", "Fails n2", "Fails n3");
    }

    [Fact]
    public async Task Round_ClientsSucceedWhereProbesFail_RefutesThemUntilClientsFail()
    {
        await using WatchedPaths paths = new(L2) { Clients = _ => Succeeding };
        paths.BreakFirst();
        (await paths.RunAsync()).Should().BeEmpty();
        paths.Clients = _ => default;
        (await paths.RunAsync(120)).Should().BeEmpty();
        paths.Verdicts.Should().Equal("Refuted n1");

        paths.Clients = node => node == 1 ? Repeating : Succeeding;

        (await paths.RunAsync()).Should().Equal("service_address_silent n1");
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    public async Task Round_RareClientsSucceedWhereProbesFail_PreventABypassAndRestoreTheReachAtTheSecondTime(int times, int answering)
    {
        await using WatchedPaths paths = new(L2, failover: AddressFailover.Bgp);
        paths.BreakFirst();

        for (int time = 0; time < times; time++)
        {
            await paths.RunAsync();
            paths.Clients = _ => Succeeding;
            await paths.RunAsync(2);
            paths.Clients = _ => default;
        }

        await paths.RunAsync(120);
        paths.Verdicts.Should().Equal("Refuted n1");
        paths.Fitness.Of("web").Answering.Should().Be(answering);
    }

    [Fact]
    public async Task Round_ClientsFailLongAfterTheyHaveRefutedProbes_FindsTheLossOfAllNodesSoon()
    {
        await using WatchedPaths paths = new(nodes: 1, failover: AddressFailover.Bgp) { Clients = _ => Succeeding, Answers = _ => Silent };
        await paths.RunAsync(600);

        paths.Clients = _ => Repeating;
        await paths.RunAsync(30);

        paths.Fitness.ReachesNothing.Should().BeTrue();
    }

    /// <summary>As with a server that runs for a moment between two probes.</summary>
    [Theory]
    [InlineData(true, 14, "Fails n1")]
    [InlineData(true, 8, "Refuted n1")]
    [InlineData(false, 14, "Refuted n1")]
    public async Task Round_ClientsAreRefusedAsProbesAre_EndsTheRefutation(bool refusesProbes, int furtherSeconds, string verdict)
    {
        await using WatchedPaths paths = new(nodes: 1) { Clients = _ => Succeeding, Answers = _ => refusesProbes ? Refused : Silent };
        await paths.RunAsync();

        paths.Clients = _ => new(Begun: 3, Refused: 3);
        (await paths.RunAsync(2)).Should().BeEmpty("the server may be restarting");
        await paths.RunAsync(furtherSeconds);
        paths.Clients = _ => default;
        await paths.RunAsync(24);

        paths.Verdicts.Should().Equal(verdict);
    }

    [Theory]
    [InlineData(L4, "source_blocked n1")]
    [InlineData(L2, "mtu_too_small n1")]
    [InlineData(L3, "mtu_too_small n1")]
    public async Task Round_OnlySomePacketsAreLost_WarnsAlthoughClientsConnect(ForwardingMode mode, string expected)
    {
        await using WatchedPaths paths = new(mode, nodes: 1)
        {
            Clients = _ => Succeeding,
            Sources = [IPAddress.Parse("10.9.0.52"), Source],
            Answers = probe => probe.PaddedForMss >= 1460 || Source.Equals(probe.Source) ? Silent : Accepted,
        };

        (await paths.RunAsync()).Should().Equal(expected);
        paths.Verdicts.Should().BeEmpty();
    }

    [Theory]
    [InlineData(NodeFaultKind.Unprepared, Silent, "node_unprepared n1", "Confirmed n1")]
    [InlineData(NodeFaultKind.Unprepared, Unknown, "node_unprepared n1", null)]
    [InlineData(NodeFaultKind.Unprepared, Accepted, null, null)]
    [InlineData(NodeFaultKind.WrongAnswerAddress, Accepted, "wrong_answer_address n1", null)]
    internal async Task Round_GaleNodeReports_CombinesThatWithTheProbe(
        NodeFaultKind kind, ProbeAnswer answer, string? found, string? verdict)
    {
        await using WatchedPaths paths = new(L2);
        paths.Faults.AddRange(new NodeFault("n1", "web", kind, "set mode"), new NodeFault("n1", "gone", kind, ""));
        paths.BreakFirst(answer);

        (await paths.RunAsync()).SingleOrDefault().Should().Be(found);
        paths.Verdicts.SingleOrDefault().Should().Be(verdict);
    }

    [Theory]
    [InlineData(Refused, Refused, null)]
    [InlineData(Silent, Silent, null)]
    [InlineData(Silent, Accepted, null)]
    [InlineData(Silent, Refused, "source_blocked n1")]
    public async Task Round_Udp_WarnsOnlyIfTheNodeRefusesTcpOtherwise(ProbeAnswer onPath, ProbeAnswer direct, string? found)
    {
        await using WatchedPaths paths = new(L4, Udp);
        paths.BreakFirst(onPath, direct);

        (await paths.RunAsync()).SingleOrDefault().Should().Be(found);
    }

    [Theory]
    [InlineData(Protocol.Tcp, false, 3)]
    [InlineData(Protocol.Tcp, true, 0)]
    [InlineData(Protocol.Udp, false, 0)]
    public async Task Round_L2ServiceOfAGroup_SendsNoProbeThatKubeProxyDrops(Protocol protocol, bool hasAllow, int sent)
    {
        await using WatchedPaths paths = new(
            L2, web => web with { Group = "prod", Protocol = protocol, Allow = hasAllow ? [new ClientPrefix(Address, 32)] : [] });

        await paths.RunAsync(10);

        paths.Sent.Should().HaveCount(sent);
    }

    [Theory]
    [InlineData(L2, true)]
    [InlineData(L4, false)]
    public async Task Round_FirewallAdmitsOnlyTheAddressesOfClients_FindsNothing(ForwardingMode mode, bool hasSourceNat)
    {
        await using WatchedPaths paths = new(mode, hasSourceNat: hasSourceNat) { Sources = [null], Answers = _ => Silent };

        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_NodeMayTakeTheAddressOnlyForUdp_KeepsItsClients()
    {
        await using WatchedPaths paths = new(L2, Udp);
        paths.Faults.Add(new NodeFault("n1", "web", NodeFaultKind.Unprepared, "set mode"));
        paths.BreakFirst(Silent, Refused);

        await paths.RunAsync();

        paths.Verdicts.Should().Equal("Fails n1");
    }

    [Fact]
    public async Task Round_NetworkDropsAllPadding_FindsNothing()
    {
        await using WatchedPaths paths = new() { Answers = probe => probe.PaddedForMss == 0 ? Accepted : Silent };

        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_SourceAddressIsAway_KeepsTheFindingForAWhile()
    {
        await using WatchedPaths paths = new();
        paths.BreakFirst();
        await paths.RunAsync();

        paths.Sources = [];
        await paths.RunAsync(10);

        paths.Found.Should().Equal("source_blocked n1");
        await paths.RunAsync(20);
        (await paths.RunAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_NodeOfAnotherIpVersion_IsNotProbed()
    {
        await using WatchedPaths paths = new(nodes: 1);
        paths.ChangeFirst(node => node with { Place = node.Place! with { Address = IPAddress.Parse("2001:db8::1") } });

        await paths.RunAsync();

        paths.Sent.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_ManyProbesAreRefuted_StillFindsAFault()
    {
        const int Last = PathSchedule.UrgentMax + 10;
        await using WatchedPaths paths = new(nodes: Last) { Clients = n => n == Last ? default : Succeeding, Answers = _ => Silent };
        await paths.RunAsync(2 * Last / PathSchedule.InTurnMax);

        (await paths.RunAsync()).Should().Equal($"node_unreached n{Last}");
    }

    [Fact]
    public async Task Round_ManyPathsHaveASmallMtu_StillFindsAWorseFault()
    {
        const int Last = PathSchedule.UrgentMax + 10;
        await using WatchedPaths paths = new(nodes: Last)
        {
            Answers = probe => probe.PaddedForMss >= 1460 && probe.Node.Value != Last ? Silent : Accepted,
        };
        await paths.RunAsync();

        paths.Answers = probe => probe.PaddedForMss >= 1460 || probe.Node.Value == Last ? Silent : Accepted;

        (await paths.RunAsync()).Should().Contain($"node_unreached n{Last}");
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task Round_TenThousandNodesFail_ProbesAllInBoundedRounds()
    {
        await using WatchedPaths paths = new(nodes: 10_000) { Answers = _ => Silent };
        HashSet<NodeIndex> probed = [];

        for (int round = 0; round * PathSchedule.InTurnMax < 10_000; round++)
        {
            paths.Sent.Clear();
            await paths.RunAsync(2);
            paths.Sent.Count.Should().BeLessThanOrEqualTo((3 * PathSchedule.InTurnMax) + (2 * PathSchedule.UrgentMax));
            probed.UnionWith(paths.Sent.Select(probe => probe.Node));
        }

        probed.Count.Should().Be(10_000);
        paths.Monitor.Findings.Length.Should().Be(PathSchedule.UrgentMax);
    }
}
