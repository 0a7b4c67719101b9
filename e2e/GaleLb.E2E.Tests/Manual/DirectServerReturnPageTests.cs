using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Manual;

/// <summary>Follows docs/operations/direct-server-return.md with the files of install.md, one replica and a Linux router.</summary>
[Trait("Category", "Long")]
public sealed class DirectServerReturnPageTests
{
    private const string Name = "direct-server-return.md", Replica = "lb-1", Node = "node-1", ByHand = "node-2";
    private const string Curl = "curl -fsS -m 2", Journal = "journalctl -u gale-node";
    private readonly Queue<string[]> _blocks = new(ManualPage.Blocks(Name).Select(block => block.Lines));
    private PageMachines _machines = null!;
    private string _mode = "";

    [RootTheory]
    [InlineData("l2")]
    [InlineData("l3")]
    public async Task Steps_TypedAsTheyStand_ServeBothIPVersions(string mode)
    {
        await using var machines = new PageMachines($"direct-{mode}");
        (_machines, _mode) = (machines, mode);
        await Command.SucceedAsync(Repository.Script("topology/direct-network.sh"), Topology.Prefix, mode == "l2" ? "near" : "far");
        string[] files = [.. PageMachines.Files(Name).Select(InMode)];
        files.Should().HaveCount(4, "every file of the page is used");
        var installed = await InstallAsync();

        await File.AppendAllTextAsync(machines.Config(Node, "gale-node"), files[1]);
        await NextAsync(Node);
        await NextAsync(Node);

        installed = installed.Replace("[security]\n", $"[security]\n{(mode == "l3" ? files[0] : "")}\n", StringComparison.Ordinal);
        var sections = installed.Split("\n\n").Select(one => one.StartsWith("[public_", StringComparison.Ordinal) ? files[2] : one);
        await File.WriteAllLinesAsync(machines.Config(Replica, "gale-lb"), sections);
        (await NextAsync(Replica)).Should().NotContain("service default");
        await NextAsync(Replica);
        await NextAsync(Replica);
        await NextAsync(Replica);

        await NextAsync(Node);
        await NextAsync(Replica);
        await ShouldServeAsync(Node);
        (await NextAsync("client")).Should().Be($"{Node}\n{Node}\n");
        await machines.RunAsync("client", $"{Curl} http://203.0.113.2:8080/ # → {Node}");
        await ShouldPassLargeDatagramsAsync(Node);

        if (mode == "l3")
        {
            await UseSeveralInterfacesAsync(files[3]);
        }

        await machines.RunAsync(Node, "systemctl stop gale-node");
        await SetUpByHandAsync();
        _blocks.Should().HaveCount(2, "e2e/kernels/tunnels.sh runs those that load modules, and this test all others");
    }

    private async Task<string> InstallAsync()
    {
        var files = PageMachines.Files("install.md")
            .Select(file => string.Join('\n', file.Split('\n').Where(IsNoOtherReplica)))
            .ToList();
        var key = await ClusterKey.CreateAsync(_machines.Home(Replica));
        files[0] = files[0].Replace("/etc/gale-lb/cluster.key", key.KeyFile, StringComparison.Ordinal);
        var replica = $"{files[0]}data_directory = \"{_machines.Home(Replica)}/data\"\n\n[data_plane]\npin_path = \"{Topology.Pins}\"\n";
        await File.WriteAllTextAsync(_machines.Config(Replica, "gale-lb"), replica);
        foreach (var node in (string[])[Node, ByHand])
        {
            _machines.Start(node, "default", Repository.Script("servers/http_node.py"), node, "0.0.0.0", "8080");
            _machines.Start(node, "web", Repository.Script("servers/http_node.py"), node, "", "80");
            _machines.Start(node, "sip", Repository.Script("servers/udp_node.py"), node, "5060", "203.0.113.10");
        }

        await _machines.RunAsync(Replica, "systemctl restart gale-lb", $"{Curl} http://127.0.0.1:5555/readyz && echo yes # → yes");
        files[1] = files[1].Replace("/etc/gale-node/token", await key.TokenFileAsync("node"), StringComparison.Ordinal);
        await File.WriteAllTextAsync(_machines.Config(Node, "gale-node"), files[1]);
        await AddNodeKeyAsync($"name = \"{Node}\"\n");
        return replica;

        static bool IsNoOtherReplica(string line) =>
            !line.StartsWith("    {", StringComparison.Ordinal) || line.Contains("192.168.1.2", StringComparison.Ordinal);
    }

    /// <summary>The second uplink appears while gale-node runs, and the clients' route does not use it.</summary>
    private async Task UseSeveralInterfacesAsync(string key)
    {
        await _machines.RunAsync("router", "ip route add 192.168.2.200 via 192.168.2.11");
        await AddNodeKeyAsync(key);
        await _machines.RunAsync(Node, "ip address add 192.168.2.200/32 dev lo", "systemctl restart gale-node");
        await _machines.RunAsync(Replica, "galectl nodes | grep routable # → 192.168.2.200");
        await ShouldServeAsync(Node);

        await _machines.RunAsync(
            Node, $"ip link add eth1 up type veth peer name second netns {Topology.Prefix}router", "ip address add 10.0.0.1/31 dev eth1");
        await _machines.RunAsync("router", "ip address add 10.0.0.0/31 dev second", "ip link set second up");
        await _machines.RunAsync(
            Node, "ip route add 192.168.1.0/24 nexthop via 192.168.2.1 nexthop via 10.0.0.0", $"{Journal} # → decapsulated on eth1");
        await _machines.RunAsync("router", "ip route replace 192.168.2.200 via 10.0.0.1");
        await ShouldServeAsync(Node);
        await ShouldPassLargeDatagramsAsync(Node);

        var pid = (await _machines.RunAsync(Node, $"ip netns pids {Topology.Prefix}{Node} | paste -sd,")).Trim();
        var links = await _machines.RunAsync(Node, $"cat /proc/{{{pid}}}/fdinfo/* | awk '/^link_id/ {{ print $2 }}'");
        var ids = links.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        ids.Should().HaveCount(2);
        await _machines.RunAsync(Node, "systemctl stop gale-node", "sysctl net.ipv4.conf.eth1.rp_filter # → = 0");
        await _machines.RunAsync(Node, ids.Select(id => $"bpftool link show id {id} || echo gone # → gone"));
    }

    private async Task SetUpByHandAsync()
    {
        await NextAsync(ByHand);
        if (_mode == "l2")
        {
            await _machines.RunAsync(Replica, $"galectl node add {ByHand} 192.168.1.12 --wait");
            await ShouldServeAsync(ByHand);
        }
    }

    private async Task AddNodeKeyAsync(string line)
    {
        var path = _machines.Config(Node, "gale-node");
        var file = await File.ReadAllTextAsync(path);
        await File.WriteAllTextAsync(path, file.Replace("[node]\n", $"[node]\n{line}", StringComparison.Ordinal));
    }

    private Task<string> ShouldServeAsync(string node) =>
        _machines.RunAsync("client", $"{Curl} http://203.0.113.10/ # → {node}", $"{Curl} 'http://[2001:db8::10]/' # → {node}");

    private async Task ShouldPassLargeDatagramsAsync(string node)
    {
        const int LevelIp = 0, MtuDiscover = 10, WithoutDontFragment = 5; // IP_PMTUDISC_OMIT
        await _machines.RunAsync(Replica, "galectl explain --src 198.51.100.10:9 --dst 203.0.113.10:5060 --protocol udp # → forwarded_");
        using var client = PageMachines.Space("client").OpenDatagrams(IPEndPoint.Parse("203.0.113.10:5060"), 1)[0];
        client.SetRawSocketOption(LevelIp, MtuDiscover, BitConverter.GetBytes(WithoutDontFragment));
        foreach (var size in (int[])[1460, 3000])
        {
            await client.SendAsync(new byte[size]);
            (await client.ReceiveAsync(new byte[4000]).WaitAsync(Eventually.Patience)).Should().Be($"{node} ".Length + size);
        }
    }

    private Task<string> NextAsync(string host) => _machines.RunAsync(host, _blocks.Dequeue().Select(InMode));

    private string InMode(string text) => text.Replace("l2", _mode, StringComparison.Ordinal);
}
