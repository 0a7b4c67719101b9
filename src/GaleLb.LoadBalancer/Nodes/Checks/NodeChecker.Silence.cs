using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>
/// Tells a silent UDP server from a dead machine. Silence fails if the machine gives no sign of life any more, while another node of the
/// service gives one of those that it gave. A firewall or an outage that affects all nodes therefore removes none.
/// </content>
internal sealed partial class NodeChecker
{
    private const int ComparedMax = 3;

    /// <summary>By service: the checks that may serve for a comparison in this round; null until one is needed.</summary>
    private ILookup<string, CheckedService>? _compared;

    /// <summary>Runs the check that these services of one node share.</summary>
    private async Task<CheckResult> RunAsync(CheckedNode node, CheckTarget target, CheckedService[] services)
    {
        if (!target.PassesOnSilence)
            return await RunAsync(target, services[0].Turn.HasExtraTime ? ExtraTime : TimeSpan.Zero);
        Observation seen = await ObserveAsync(target, confirms: false);
        CheckResult result = await JudgeLifeAsync(target, services, seen);
        return target.IsDefaultUdp ? JudgePort(node, services, result, seen) : result;
    }

    private async Task<CheckResult> JudgeLifeAsync(CheckTarget target, CheckedService[] services, Observation seen)
    {
        if (seen.Result.Outcome != CheckOutcome.Passed)
            return seen.Result;
        IPAddress address = target.EndPoint.Address;
        LifeSigns former = seen.IsUnresolved ? LifeSigns.Neighbour : LifeSigns.None;
        CheckTarget[] others;
        lock (_gate)
        {
            // A node that no packet reaches does not come into use, whatever the others do.
            if (seen.IsUnresolved && services.All(service => service.State != CheckOutcome.Passed))
                return new CheckResult(CheckOutcome.Unreached, $"{address} does not answer {Describe(former, address)}");
            former = services.Aggregate(former, (all, service) => all | service.Life.Signs);
            if (seen.Given.HasFlag(LifeSigns.Answer) || seen.Given.HasFlag(former))
            {
                NoteSigns(services, former | seen.Given, lacksAll: false);
                return seen.Result;
            }

            others = FindCompared(address, services, former);
        }

        // All are asked at the same moment, because earlier signs of the others may be from before a common outage.
        Observation[] all = await Task.WhenAll(others.Prepend(target).Select(one => ObserveAsync(one, confirms: true)));
        bool lacksAll = all[0].Given == LifeSigns.None;
        lock (_gate)
            NoteSigns(services, lacksAll ? former : all[0].Given, lacksAll);
        int alive = Array.FindIndex(all, one => Outlives(one.Given, former));
        if (!lacksAll || alive < 0 || all[0].Result.Outcome != CheckOutcome.Passed)
            return all[0].Result;
        IPAddress other = others[alive - 1].EndPoint.Address;
        return new CheckResult(CheckOutcome.Unreached, $"{address} no longer answers {Describe(former, address)}, unlike {other}");
    }

    private async Task<Observation> ObserveAsync(CheckTarget target, bool confirms)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(target.Check.TimeoutMs), Time);
        Task<CheckResult> check =
            target.IsDefaultUdp ? RunDefaultAsync(target, timeout.Token) : environment.RunAsync(target, timeout.Token);
        Task<MachineSigns> listening = environment.ListenAsync(target.EndPoint.Address, confirms, check);
        CheckResult result = await check;
        bool isAnswered = !timeout.IsCancellationRequested;
        MachineSigns signs = await listening;
        if (target.IsDefaultUdp && result.Outcome != CheckOutcome.Passed)
            return new Observation(CheckResult.Passed, signs.Given, signs.IsUnresolved) { Error = result };
        if (result.Outcome != CheckOutcome.Passed)
            return new Observation(result, LifeSigns.None, signs.IsUnresolved);
        return isAnswered && !signs.IsLocal
            ? new Observation(result, signs.Given | LifeSigns.Answer, IsUnresolved: false)
            : new Observation(result, signs.Given, signs.IsUnresolved);
    }

    /// <summary>Returns the checks of some other nodes that work. A firewall may treat the other IP version differently.</summary>
    private CheckTarget[] FindCompared(IPAddress address, CheckedService[] services, LifeSigns former)
    {
        IEnumerable<CheckedService> healthy = services.SelectMany(service => ComparedWith(service.Service))
            .Where(other => other is { State: CheckOutcome.Passed, Life.LacksSigns: false });
        IEnumerable<CheckedService> comparable = healthy
            .Where(other => other.Target.AddressFamily == address.AddressFamily && !other.Target.Address.Equals(address))
            .Where(other => Outlives(other.Life.Signs, former));
        return [.. comparable.Select(other => other.Request).Distinct().Take(ComparedMax)];
    }

    private IEnumerable<CheckedService> ComparedWith(string service)
    {
        _compared ??= _nodes.Values.SelectMany(node => node.Services.Concat(node.AtSecond)).Where(other => !other.Life.LacksSigns)
            .ToLookup(other => other.Service);
        return _compared[service];
    }

    /// <summary>Whether a node with the given signs is known to work better than one that has stopped giving the former ones.</summary>
    private static bool Outlives(LifeSigns given, LifeSigns former) => (given & (former | LifeSigns.Answer)) != LifeSigns.None;

    private static void NoteSigns(CheckedService[] services, LifeSigns signs, bool lacksAll) =>
        Array.ForEach(services, service => service.Life.Note(signs, lacksAll));

    private static string Describe(LifeSigns signs, IPAddress address)
    {
        if (signs.HasFlag(LifeSigns.Neighbour))
            return address.AddressFamily == AddressFamily.InterNetwork ? "ARP" : "neighbour discovery";
        return signs.HasFlag(LifeSigns.Echo) ? "ping" : "the check";
    }

    private readonly record struct Observation(CheckResult Result, LifeSigns Given, bool IsUnresolved)
    {
        /// <summary>The error that the default check of UDP has got from the network. It is judged after the signs of life.</summary>
        public CheckResult? Error { get; init; }
    }
}
