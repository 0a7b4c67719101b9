using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>The links of a set that half work, and its monitor in the subnet of the replicas.</summary>
internal sealed class PoorLinks : IAsyncDisposable
{
    private const string Table = "galepoor", FlapTable = "galeflap", Half = "numgen random mod 2 == 0", Large = "meta length > 1400";

    private static readonly TimeSpan Silent = TimeSpan.FromSeconds(5), Working = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private Task _flapping = Task.CompletedTask;
    private Load? _monitor;

    /// <summary>A second address of the router's namespace, which stands for another machine in the subnet.</summary>
    public static IPAddress Monitor => Topology.Address(1, 101, AddressFamily.InterNetwork);

    /// <param name="service">The IPv4 address that the monitor asks.</param>
    public static async Task<PoorLinks> StartAsync(FaultSet set, IPEndPoint service)
    {
        await Partition.SetSwitchRulesAsync(
            Topology.PrivateSwitch, Table, [.. BothWays(set, FaultSet.PrivateLossy, Half), .. BothWays(set, FaultSet.PrivateMtu, Large)]);
        await Partition.SetSwitchRulesAsync(
            Topology.PublicSwitch, Table,
            [
                .. BothWays(set, FaultSet.Lossy, Half), .. BothWays(set, FaultSet.Mtu, Large),
                $"ip saddr {Monitor} accept", $"ip daddr {Monitor} accept",
                $"arp saddr ip {Monitor} accept", $"arp daddr ip {Monitor} accept",
                .. set.Without(FaultSet.Gateway).SelectMany(
                    replica => new[] { $"iifname lb-{replica} oifname client drop", $"iifname client oifname lb-{replica} drop" }),
            ]);
        PoorLinks links = new();
        if (!set.Without(FaultSet.Flaps).IsEmpty)
        {
            links._flapping = links.FlapAsync(set);
        }

        if (set.HasMonitor)
        {
            ServiceClient client = new((to, stop) => PartitionSite.ConnectAsync(Monitor, to, stop), PartitionSite.RequestTimeout);
            links._monitor = new Load(client, TimeSpan.FromSeconds(1), [service]);
        }

        return links;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _flapping;
        await (_monitor?.DisposeAsync() ?? ValueTask.CompletedTask);
        _stop.Dispose();
    }

    private static IEnumerable<string> BothWays(FaultSet set, char kind, string match) =>
        set.Without(kind).SelectMany(replica => new[] { $"iifname lb-{replica} {match} drop", $"oifname lb-{replica} {match} drop" });

    private async Task FlapAsync(FaultSet set)
    {
        while (!_stop.IsCancellationRequested)
        {
            await Partition.SetSwitchRulesAsync(Topology.PublicSwitch, FlapTable, BothWays(set, FaultSet.Flaps, ""));
            await Task.Delay(Silent, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Partition.SetSwitchRulesAsync(Topology.PublicSwitch, FlapTable, []);
            await Task.Delay(Working, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
