using System.Runtime.CompilerServices;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Base of tests during which a client asks for the service addresses by ARP and neighbour discovery.</summary>
public abstract class SingleHolderTests(ClusterFixture fixture) : ClusterTests(fixture)
{
    private Daemon? _probe;

    /// <summary>Runs a test while every address has a holder, and checks that none had two.</summary>
    protected Task WatchAsync(Func<Task> test, [CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        // The client never asks again where an address is. It finds a new holder only by its announcement.
        foreach (var family in new[] { "ipv4", "ipv6" })
        {
            await Topology.Client.SetAsync($"net.{family}.neigh.pub.base_reachable_time_ms", "3600000");
            await Topology.Client.SetAsync($"net.{family}.neigh.pub.delay_first_probe_time", "3600");
        }

        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
        Dictionary<string, string> macs = [];
        foreach (var replica in Cluster.AllReplicas)
        {
            macs[await Cluster.Api(replica).IdAsync()] = await Topology.PublicMacAsync(Topology.Replica(replica));
        }

        var start = await Cluster.Api(1).CatchUpAsync();
        using var probe = _probe = Daemon.Start(
            Topology.Client, Path.Combine(Cluster.Directory, $"{name}.probe.log"), Repository.Script("probes/address_probe.py"),
            ["pub", .. MovingAddresses.All.Select(a => $"{a}")]);
        await ProbeAsync(times: 1);

        await test();

        await ProbeAsync(times: 3);
        var answers = Answers();
        foreach (var assignments in (await Cluster.Api(1).EventsAsync()).Where(e => e.Kind == "address_assigned").GroupBy(e => e.Subject))
        {
            // A replica that answers after a later holder has begun to was a second holder. A cause begins with "to ID:".
            var assigned = assignments.Skip(assignments.Count(e => e.Index <= start) - 1).Select(e => macs[e.Cause.Split(' ', ':')[1]]);
            var answered = answers[assignments.Key].ToList();
            assigned.Should().ContainInOrder(
                answered.Where((mac, i) => i == 0 || answered[i - 1] != mac), $"only the holders of {assignments.Key} answer, in turn");
        }
    }, name);

    /// <summary>Waits for this number of further answers to the probe, for each address.</summary>
    protected Task<TimeSpan> ProbeAsync(int times)
    {
        var before = Answers();
        return Eventually.HoldsAsync("the probe gets answers for every address", () => Task.FromResult(
            Answers() is var now && MovingAddresses.All.All(a => now[$"{a}"].Count() >= before[$"{a}"].Count() + times)));
    }

    /// <summary>The MAC addresses that have answered for each address, in order. The last line of the log may be incomplete.</summary>
    private ILookup<string, string> Answers() => _probe!.Log.Split('\n')[..^1].Select(line => line.Split(' '))
        .Where(words => words.Length == 2).ToLookup(words => words[0], words => words[1], StringComparer.Ordinal);
}
