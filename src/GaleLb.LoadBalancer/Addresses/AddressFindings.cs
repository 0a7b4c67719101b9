using GaleLb.Configuration;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Finds why clients of a service address may get no answer here.</summary>
internal static class AddressFindings
{
    private const int NamesMax = 5;

    /// <param name="configured">That of this replica's file; null if it asks for no leases.</param>
    /// <param name="nodeAt">Returns the name of the node with a MAC address; null if none is known.</param>
    /// <param name="otherLeader">Why a replica may hold addresses beside this cluster, with the remedy; null if none does.</param>
    public static IEnumerable<Finding> Find(
        FitnessView fitness, ClusterState state, IEnumerable<AddressConflict> conflicts, FailoverTime? configured,
        Func<string, string?>? nodeAt = null, string? otherLeader = null) =>
    [
        .. Finding.Each(FindingCode.NodesUnreached, Unreached(fitness))
            .Select(finding => finding with { Service = fitness.Unreached is [var only] ? only : "", Subjects = fitness.Unreached }),
        .. Finding.Each(FindingCode.SettingsDiffer, OtherTime(state, configured))
            .Select(finding => finding with { Subject = "failover_time", IsOfCluster = false, After = TimeSpan.FromSeconds(5) }),
        .. Finding.Each(FindingCode.InterfaceFault, NetworkWarnings.Of(fitness, state)),
        .. conflicts.GroupBy(c => (c.Mac, c.Interface)).Select(machine => new Finding(
            FindingCode.AddressConflict,
            $"another machine, {machine.Key.Mac} on {machine.Key.Interface}, also answers for "
            + $"{List(AddressesOf(machine))}; {otherLeader ?? AboutProgram(nodeAt?.Invoke(machine.Key.Mac), state)}")
        {
            Subject = $"{machine.Key.Mac}",
            Subjects = [.. AddressesOf(machine)],
        }),
    ];

    /// <summary>Finds why routers do not bring clients here.</summary>
    public static IEnumerable<Finding> OfRoutes(FitnessView fitness, ServingDecision decision)
    {
        if (decision.MissesDaemon)
        {
            yield return new(FindingCode.BgpSessionMissing, "no routing daemon is seen at TCP port 179, and no client has arrived")
            { Severity = fitness.Own.LacksSession ? Severity.Risk : Severity.Note };
        }
        else if (fitness.Own.LacksSession)
        {
            yield return new(FindingCode.BgpSessionMissing, "the routing daemon has no BGP session, so it announces no route");
        }

        if (decision.AwaitingRoute.IsEmpty)
            yield break;
        string addresses = List(decision.AwaitingRoute.Select(address => address.ToString()));
        yield return new(
            FindingCode.InterfaceFault,
            $"this replica has no default route for the clients of {addresses}, and leaves them to a replica that has one; add the route, "
            + "or check the router's advertisements")
        { Subject = "default route" };
    }

    private static IEnumerable<string> AddressesOf(IEnumerable<AddressConflict> machine) =>
        machine.Select(c => c.Address.ToString()).Order(NaturalOrder.Instance);

    private static string AboutProgram(string? node, ClusterState state) =>
        "remove the address there, or stop the program that adds it, such as keepalived"
        + (node is null ? "" : $". That machine is the node {node}")
        + (state.Groups.IsEmpty ? "" : ". If kube-proxy runs in IPVS mode there, set ipvs.strictARP to true");

    /// <summary>Finds what does not fit floating addresses on this machine.</summary>
    public static IEnumerable<Finding> OfMachine(ClusterState state, bool hasSmallFlowTable, Local.MachineView machine)
    {
        if (hasSmallFlowTable && !state.Services.IsEmpty)
            yield return new(FindingCode.FlowTableSmall, "the flow table has room for only a few thousand connections");
        foreach (System.Net.IPAddress address in ServiceAddresses.Floating(state))
        {
            if (machine.Interfaces.FirstOrDefault(one => one.Has(address)) is { } found)
                yield return new(FindingCode.FloatingConfigured, $"another program has put it on {found.Name}") { Subject = $"{address}" };
        }
    }

    internal static string List(IEnumerable<string> names) => Finding.Some(names, NamesMax);

    private static string? Unreached(FitnessView fitness)
    {
        if (fitness.Unreached is not { IsEmpty: false } services)
            return null;
        string noun = services.Length == 1 ? "service" : "services";
        return $"this replica reaches no node of {noun} {List(services)}; check routes and firewalls between it and the nodes";
    }

    private static string? OtherTime(ClusterState state, FailoverTime? configured)
    {
        FailoverTime granted = state.FailoverTimes.Granted;
        if (configured is not { } own || own == granted)
            return null;
        return $"failover_time is {DurationText.Format(own.Wait)} here, but {DurationText.Format(granted.Wait)} in the cluster; "
            + "the longest one of all ready replicas applies, so give all of them the same value and restart them";
    }
}
