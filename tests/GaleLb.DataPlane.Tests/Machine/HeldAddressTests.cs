using System.Net;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>Moving addresses that are on no interface, and the change to and from that.</summary>
public sealed class HeldAddressTests
{
    [RootFact]
    public void ShareMachine_OnAndOff_KeepsConnectionsAndMovesOnlyTheOtherPorts()
    {
        using SharedLab lab = new(movingSources: true);
        lab.Start(isShared: false);
        lab.Status.NextHops[0].Problem.Should().Contain("shared_machines = true");
        using GreetedClient four = new(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote);
        using GreetedClient six = new(lab.Lab.Client, lab.Addresses[1], SharedLab.Remote);

        lab.Share(true);

        four.Exchange();
        six.Exchange();
        lab.Machine.Run("ip", "address").Should().NotContainAny(lab.Addresses.Concat(SharedLab.Sources).Select(a => $"{a}/"));
        GreetedClient.ShouldBeRefused(lab.Lab.Client, lab.Addresses[0], SharedLab.WithoutService);
        using GreetedClient local = new(lab.Machine, lab.Addresses[0], SharedLab.Remote);

        lab.Share(false);

        four.Exchange();
        six.Exchange();
        local.Exchange();
        lab.Addresses.Select(address => GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.WithoutService))
            .Should().AllSatisfy(greeting => greeting.Should().StartWith("server-8005"));
        lab.Machine.Run("tc", "filter", "show", "dev", "pub0", "egress").Should().BeEmpty();
    }

    [RootFact]
    public void Start_AfterACrash_RemovesLeftAddressesAndKeepsTheWay()
    {
        using SharedLab lab = new();
        lab.Start(isShared: false);
        lab.Start(isShared: true);
        using GreetedClient client = new(lab.Machine, lab.Addresses[0], SharedLab.Native);

        lab.Start(isShared: false);

        lab.Status.IsMachineShared.Should().BeTrue("a command may have defined the node, which only the log knows");
        client.Exchange();
    }

    [RootFact]
    public void Address_ArrivesFromAnotherHolder_ReplacesTheMachinesNeighbourEntry()
    {
        using SharedLab lab = new();
        lab.Hold(false);
        lab.Start();
        lab.Machine.Run(
            "sysctl", "-qw", "net.ipv4.neigh.pub0.delay_first_probe_time=3600", "net.ipv6.neigh.pub0.delay_first_probe_time=3600");
        lab.Machine.Ip([.. lab.Addresses.Select(address => $"neigh replace {address} dev pub0 lladdr 02:00:00:00:00:99 nud stale")]);

        lab.Hold(true);

        foreach (IPAddress address in lab.Addresses)
            GreetedClient.ByTcp(lab.Machine, address, SharedLab.Remote).Should().StartWith("server-8003");
    }

    /// <summary>After the loss of a machine with a node, its service address and its source address may go to different replicas.</summary>
    [RootFact]
    public void Copy_WhoseNodeIsGivenUp_StaysOnlyAtTheHolderOfItsServiceAddress()
    {
        using SharedLab lab = new(movingSources: true);
        lab.Start();
        using GreetedClient client = new(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote);
        List<FlowRecord> own = [];
        lab.Plane.Copier!.ReadChanged(own, ageMs: 0);
        FlowRecord Copy(string service, string source) => new(
            own[0].Key with { Destination = GaleAddress.From(IPAddress.Parse(service)), SourcePort = new Be16(7) },
            own[0].Flow with { Source = GaleAddress.From(IPAddress.Parse(source)) });
        lab.Plane.Copier.Insert([Copy("10.71.0.80", "10.72.0.62"), Copy("10.71.0.81", "10.72.0.63")], copied: 1).Should().Be(0);
        string[] Copies() => [.. lab.Plane.ListFlows(FlowFilter.Everything, 10).Where(f => f.Client.Port == 7).Select(f => $"{f.Service}")];

        lab.Machine.Do(() => lab.Plane.Apply(Tables.Of(2, [], [], [Tables.Node(2, Lab.NodeOne, flows: NodeFlows.Refuse)])));

        // The client is told after the pass over all flows.
        client.Invoking(c => c.Read(1)).Should().Throw<IOException>().WithMessage("*reset*");
        Copies().Should().Equal("10.71.0.80:8003");
    }

    [RootFact]
    public void Addresses_OnNoInterface_AnswerPingsAndDuplicateDetection()
    {
        using SharedLab lab = new(movingSources: true);
        lab.Start();
        Wait.Until(() => lab.Machine.Run("ip", "maddress", "show", "dev", "priv0").Contains("ff02::1:ff00:61"), "the group is joined");

        foreach (IPAddress source in SharedLab.Sources)
            lab.Lab.Nodes[0].Run("ping", "-c", "1", "-W", "20", $"{source}").Should().Contain("1 received");
        lab.Lab.Client.Ip($"addr add {lab.Addresses[1]}/64 dev eth0");

        Wait.Until(() => lab.Lab.Client.Run("ip", "address", "show", "dadfailed").Length > 0, "the client finds the address in use");
    }

    [RootTheory]
    [InlineData(XdpMode.Tc)]
    [InlineData(XdpMode.Native)]
    public void Questions_FromAddressesOnNoInterface_GetAnswersThatAreNotRouted(XdpMode mode)
    {
        using SharedLab lab = new(mode);
        lab.Start();
        lab.Machine.Do(lab.Plane.Public.ReadNeighbours);
        NeighbourQuestion[] questions = [new("pub0", lab.Addresses[0], Lab.ClientOne), new("pub0", lab.Addresses[1], Lab.ClientOneSix)];

        Wait.Until(() => lab.Plane.Public.AskAsync(questions).GetAwaiter().GetResult().IsSupersetOf(questions), "the client answers both");

        lab.Machine.Run("cat", "/proc/net/snmp6").Should().MatchRegex(@"Ip6OutForwDatagrams\s+0\n");
    }

    [RootFact]
    public void Questions_ThatMeasure_ShowWhetherLargeFramesReachTheGateway()
    {
        using SharedLab lab = new();
        lab.Start();
        lab.Machine.Ip($"route replace default via {Lab.ClientOne}", $"route replace default via {Lab.ClientOneSix}");
        NeighbourQuestion[] plain = [];
        Wait.Until(() => (plain = [.. lab.Machine.Do(lab.Plane.Public.ReadNeighbours).SelectMany(ToGateways)]).Length == 2, "it has both");
        NeighbourQuestion[] large = [.. plain.Select(one => one with { Number = 1, IsLarge = true })];
        NeighbourQuestion[] small = [.. plain.SelectMany(one => new[] { one with { Number = 2 }, one with { Number = 3 } }), .. plain];

        Wait.Until(() => Ask().SetEquals([.. large, .. small]), "the gateway answers all questions");
        lab.Lab.Client.Ip("link set eth0 mtu 1400");
        Wait.Until(() => Ask().SetEquals(small), "it answers only the small ones");

        IReadOnlySet<NeighbourQuestion> Ask() => lab.Plane.Public.AskAsync([.. large, .. small]).GetAwaiter().GetResult();

        static IEnumerable<NeighbourQuestion> ToGateways(PublicNeighbours link) =>
            link.Gateways.Select(gateway => new NeighbourQuestion(link.Interface, link.Own, gateway));
    }

    [RootFact]
    public void FiltersAndRoutes_RemovedByAnotherProgram_ReturnAndEndWithTheStop()
    {
        using SharedLab lab = new();
        string Changes() => Footprint.Of(lab.Lab) + lab.Machine.Run("ip", "route", "show", "table", "all", "proto", "static");
        string before = Changes();
        lab.Start();

        lab.Machine.Run("tc", "filter", "del", "dev", "priv0", "egress");
        lab.Machine.Ip("route del 192.0.0.8");

        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Native).Should().Be("server-8001 192.0.0.8");
        lab.Stop();
        Changes().Should().Be(before);
    }

    [RootFact]
    public void Start_WithTheQdiscIngress_WarnsAndSharesTheMachineOnlyAfterItsRemoval()
    {
        using SharedLab lab = new();
        lab.Machine.Run("tc", "qdisc", "add", "dev", "pub0", "ingress");

        lab.Start();

        lab.Status.Warnings.Texts().Should().ContainSingle().Which.Should().EndWith("tc qdisc del dev pub0 ingress");
        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote).Should().StartWith("server-8003");
        lab.Status.IsMachineShared.Should().BeFalse();

        lab.Machine.Run("tc", "qdisc", "del", "dev", "pub0", "ingress");

        Wait.Until(() => lab.Status.IsMachineShared, "the machine is shared");
        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Native).Should().StartWith("server-8001");
    }
}
