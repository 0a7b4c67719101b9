using System.Collections.Concurrent;
using GaleLb.Checks;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>
/// Judges the default check of UDP services. No operator has chosen it, so it must keep nodes that serve their clients although they reject
/// the replicas.
/// </content>
internal sealed partial class NodeChecker
{
    /// <summary>By service: the node whose refusal was ignored last, and its check.</summary>
    private readonly ConcurrentDictionary<string, (string Node, CheckedService Check)> _ignored = new(StringComparer.Ordinal);

    /// <summary>The counts of <see cref="Paths"/> that were read last, and their refusals by service and node.</summary>
    private (object? Counts, ILookup<(string Service, string Node), (ClientPath Path, Handshakes Counts)>? ByNode) _refusals;

    /// <summary>What the clients of this replica meet at the nodes.</summary>
    public required LatestPaths Paths { get; init; }

    /// <summary>An error lasts until the timeout, so that the machine has the same time for its signs of life as a silent one.</summary>
    private async Task<CheckResult> RunDefaultAsync(CheckTarget target, CancellationToken timeout)
    {
        CheckResult result = await environment.RunAsync(target, timeout);
        if (result.Outcome == CheckOutcome.Passed)
            return result;
        TaskCompletionSource ended = new();
        using CancellationTokenRegistration waiting = timeout.Register(ended.SetResult);
        await ended.Task;
        return result;
    }

    /// <summary>Returns the result that counts for services that share the default check.</summary>
    /// <param name="life">The result by the machine's signs of life alone.</param>
    private CheckResult JudgePort(CheckedNode node, CheckedService[] services, CheckResult life, Observation seen)
    {
        lock (_gate)
        {
            CheckResult? ofClients = TakeRefusedClients(node, services);
            CheckResult? refusal = seen.Error is { Outcome: CheckOutcome.Failed } ? seen.Error : null;
            if (!seen.Given.HasFlag(LifeSigns.Answer))
                refusal ??= ofClients;
            bool isOpen = refusal is null && seen.Error is null && life.Outcome == CheckOutcome.Passed;
            foreach (CheckedService service in services)
            {
                if (isOpen)
                    service.UdpPort.NoteOpen(service.Life);
                else
                    service.UdpPort.NoteNotOpen(isClosed: refusal is not null);
                if (ofClients is not null)
                    service.UdpPort.Prove();
            }

            if (refusal is not { } closed)
                return life;
            bool counts = Array.TrueForAll(services, CountsRefusal);
            Postpone(node, counts ? Array.FindAll(services, service => service.State == CheckOutcome.Failed) : services);
            if (counts)
                return closed;
            foreach (CheckedService service in services)
            {
                service.UdpPort.IgnoreRefusal(closed.Detail);
                _ignored[service.Service] = (node.Record.Name, service);
            }

            return life;
        }
    }

    /// <summary>
    /// Lets the closed ports at an address share one interval. Their checks would otherwise use up the refusals that Linux sends, and
    /// closed ports would seem open.
    /// </summary>
    private static void Postpone(CheckedNode node, CheckedService[] closed)
    {
        foreach (CheckedService service in closed)
        {
            int others = node.Services.Concat(node.AtSecond)
                .Count(other => other.UdpPort.IsClosed && other != service && other.Target.Address.Equals(service.Target.Address));
            service.Turn.Postpone(TimeSpan.FromMilliseconds(others * service.Check.IntervalMs));
        }
    }

    private bool CountsRefusal(CheckedService service)
    {
        if (service.Role == DefaultUdpRole.Decides)
            return true;
        return !service.UdpPort.IsUnproven && ComparedWith(service.Service)
            .Where(other => other is { UdpPort.IsOpen: true, State: CheckOutcome.Passed })
            .Any(other => other.Target.AddressFamily == service.Target.AddressFamily);
    }

    /// <summary>Returns a failure if the node has refused datagrams of clients since the last check.</summary>
    /// <remarks>
    /// Linux sends an address about one "port unreachable" a second. Clients that come from this replica's address use them up, and the
    /// check would take the silence for an open port.
    /// </remarks>
    private CheckResult? TakeRefusedClients(CheckedNode node, CheckedService[] services)
    {
        CheckResult? failure = null;
        foreach (CheckedService service in services)
        {
            if (service.UdpPort.TakeRefusedClients(CountRefusedClients(node, service)))
                failure = new CheckResult(CheckOutcome.Failed, $"{service.Target} refuses the datagrams of clients");
        }

        return failure;
    }

    private long CountRefusedClients(CheckedNode node, CheckedService service)
    {
        // Clients use the former port until a change takes effect.
        if (IsPending(service))
            return 0;
        if (Paths.Handshakes is var all && !all.Equals(_refusals.Counts))
            _refusals = (all, all.Where(one => one.Counts.Refused > 0).ToLookup(one => (one.Path.Service, one.Path.Node)));
        return _refusals.ByNode![(service.Service, node.Record.Name)].Where(one => IsAtTarget(one.Path)).Sum(one => one.Counts.Refused);

        // The paths of a replica's own address do not say which address of the node they use.
        bool IsAtTarget(ClientPath path) =>
            path.Address is { } address ? address.AddressFamily == service.Target.AddressFamily : node.AtSecond.IsEmpty;
    }

    /// <summary>
    /// Fails a machine that answers neither ping nor any of its other checks. ARP says too little: a router or a cloud may answer it.
    /// </summary>
    private static CheckResult JudgeByOtherChecks(CheckedNode node, CheckedService service, CheckResult result)
    {
        if (result.Outcome != CheckOutcome.Passed || service.Life.HasAnswered || service.UdpPort.IgnoredRefusal is not null)
            return result;
        CheckedService[] others = [.. node.Services.Where(other => !other.IsTrial && !other.Request.PassesOnSilence)];
        bool areSilent = others.All(other => other.Last is { Outcome: CheckOutcome.Unreached, Login: not LoginOutcome.Refused });
        if (others.Length == 0 || !areSilent)
            return result;
        service.UdpPort.NoteNotOpen(service.UdpPort.IsClosed);
        return new CheckResult(CheckOutcome.Unreached, $"{service.Target.Address} answers neither ping nor another check");
    }

    private IEnumerable<Finding> FindIgnoredRefusals()
    {
        foreach (KeyValuePair<string, (string Node, CheckedService Check)> entry in _ignored)
        {
            (string node, CheckedService check) = entry.Value;
            // A check that is no longer planned keeps its last refusal.
            if (check.UdpPort.IgnoredRefusal is { } refusal && Now - check.Turn.NextAt <= 3 * CycleOf(check))
                yield return CheckWarnings.OfIgnoredRefusal(entry.Key, node, refusal);
            else
                _ignored.TryRemove(entry);
        }
    }
}
