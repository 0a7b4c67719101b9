using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;

namespace GaleLb.Kube.Hosting;

/// <summary>Compares a plan with the statuses of Services and with what GaleLB has, for people to read.</summary>
internal sealed class PlanReport(KubeOptions options, ClusterSnapshot cluster, BalancerView view)
{
    /// <summary>By the namespace and name of their Service; by their own name if they stand for none.</summary>
    private readonly ILookup<string, ServiceDocument> _present = view.Services.Values.ToLookup(
        service => new GroupNames(options.Group).ServiceOf(service.Name)?.ToString() ?? service.Name);

    /// <param name="afterMove">The plan if all Services had the class of gale-kube.</param>
    public List<string> Describe(GroupPlan plan, GroupPlan afterMove)
    {
        ServicePlan[] all = [.. plan.Services.UnionBy(afterMove.Services, NameOf).OrderBy(NameOf, StringComparer.Ordinal)];
        Service[] unreadable = [.. cluster.Services.Values.Where(KeptState.Keeps)];
        IEnumerable<string> unplanned = _present.Select(services => services.Key).Except(plan.Services.Select(NameOf));
        string[] removed =
            [.. unplanned.Except(unreadable.Select(service => service.Metadata.Key.ToString())).Order(StringComparer.Ordinal)];
        return
        [
            .. all.SelectMany(Describe),
            .. removed.Select(name => $"{name}: would be removed from GaleLB, at {Join(_present[name].SelectMany(s => s.Addresses))}"),
            .. DescribeUnreadable("Service", unreadable),
            .. DescribeUnreadable("EndpointSlice", cluster.Slices.Values.Where(slice => cluster.Services.ContainsKey(slice.Owner))),
            .. DescribeUnreadable("Node", cluster.Nodes.Values),
            .. DescribeNodes([.. plan.Group.Nodes!.Select(node => node.Name!)]),
            .. DescribeBinding(),
            .. Admission.Families.SelectMany(DescribeForeignLimit),
            $"Services: {all.Length + unreadable.Length}; losing an address: {all.Count(LosesAddress)}; "
            + $"with a warning: {all.Count(one => one.Verdict.IsWarning) + unreadable.Length}; removed: {removed.Length}. "
            + "Nothing was changed.",
        ];
    }

    private static string NameOf(ServicePlan plan) => plan.Service.Metadata.Key.ToString();

    private static string Join(IEnumerable<string>? items) =>
        string.Join(", ", (items ?? []).Distinct().Order(StringComparer.Ordinal).DefaultIfEmpty("none"));

    private static IEnumerable<string> DescribeUnreadable(string kind, IEnumerable<IKubeObject> objects) =>
        objects.Where(one => one.Fault is not null)
            .Select(one => $"{one.Metadata.Key}: this {kind} cannot be read, so GaleLB would keep what it has for it: {one.Fault}")
            .Order(StringComparer.Ordinal);

    /// <summary>Leaves out addresses that would stay in the status without being served.</summary>
    private static IEnumerable<string> PlannedAddresses(ServicePlan plan) => plan.Services.SelectMany(service => service.Addresses!);

    private static string PlannedPorts(ServicePlan plan) => Join(plan.Services.Select(s => $"{s.Port!.Value.Number}/{s.Protocol}"));

    private static string PlannedForwarding(ServicePlan plan) => plan.WantsVip ? "L2" : "L4";

    private static IEnumerable<Comparison> Compare(ServiceDocument now, ServiceRequest then, ServicePlan plan)
    {
        yield return new("forwarding", now.Forwarding.ToUpperInvariant(), PlannedForwarding(plan));
        yield return new("hash", now.Hash, then.Hash!);
        yield return new("PROXY protocol", now.ProxyProtocol ? "on" : "off", then.ProxyProtocol == true ? "on" : "off");
        yield return new("source ranges", Join(now.Allow), Join(then.Allow));
        yield return new("check", Check(now.Check), Check(then.Check));
        if (now.TargetPortSet && then.TargetPort is { } port)
            yield return new("node port", $"{now.TargetPort}", $"{port}");
        // Until the status has the address, the plan has no nodes.
        if (plan.AwaitsStatus)
            yield break;
        yield return new("nodes", Nodes(now.Policy?.Nodes), Nodes(then.Nodes));
        yield return new("backup nodes", Join(now.BackupNodes), Join(then.BackupNodes));

        static string Check(CheckFields? check) => $"{check?.Type} {check?.Port}{(check?.Type == "http" ? check.Path : "")}";

        static string Nodes(IEnumerable<ListedNodeFields>? nodes) =>
            Join(nodes?.Select(node => node.Weight is null or 1 ? node.Name! : $"{node.Name} (weight {node.Weight})"));
    }

    private IEnumerable<string> PresentAddresses(ServicePlan plan) =>
        plan.Service.Status.LoadBalancer.Ingress.Select(ingress => KubeAddress.Parse(ingress.Ip)?.ToString() ?? "a host name")
            .Concat(_present[NameOf(plan)].SelectMany(service => service.Addresses));

    /// <summary>Whether GaleLB serves a Service that its settings no longer select.</summary>
    private bool IsDropped(ServicePlan plan) =>
        _present.Contains(NameOf(plan)) && !DesiredService.HasClass(cluster.Services[plan.Service.Metadata.Key], options);

    private bool LosesAddress(ServicePlan plan) => IsDropped(plan) || PresentAddresses(plan).Except(PlannedAddresses(plan)).Any();

    private IEnumerable<string> Describe(ServicePlan plan)
    {
        Comparison[] differences = [.. Compare(plan).Where(one => one.Now != one.Then).Distinct()];
        yield return $"{NameOf(plan)}: {Summarize(plan, differences.Length > 0)}";
        yield return plan.Services.IsEmpty ? "  gets nothing"
            : $"  gets {Join(PlannedAddresses(plan))} with {PlannedForwarding(plan)} for {PlannedPorts(plan)}";
        foreach ((string what, string now, string then) in differences)
            yield return $"  {what}: {now} -> {then}";
        if (plan.Verdict.Reason != Reason.Served)
            yield return $"  {plan.Verdict.Reason}: {plan.Verdict.Message}";
    }

    private string Summarize(ServicePlan plan, bool differs)
    {
        Service service = cluster.Services[plan.Service.Metadata.Key];
        string className = service.Spec.LoadBalancerClass ?? "none";
        if (IsDropped(plan))
            return $"would lose its addresses, because its class ({className}) is not served; if it were:";
        if (!DesiredService.HasClass(service, options))
            return $"left to another load balancer (class: {className}); after a move to GaleLB:";
        if (_present.Contains(NameOf(plan)))
            return differs ? "would change" : "no change";
        if (plan.Services.IsEmpty)
            return "would not be served";
        return PresentAddresses(plan).Any() ? "would be taken over" : "would be added";
    }

    private IEnumerable<Comparison> Compare(ServicePlan plan)
    {
        if (!PresentAddresses(plan).Any())
            return [];
        IEnumerable<string> ports = _present.Contains(NameOf(plan))
            ? _present[NameOf(plan)].Select(service => $"{service.Port}/{service.Protocol}")
            : plan.Service.Spec.Ports.Select(port => $"{port.Port}/{port.Protocol.ToLowerInvariant()}");
        return
        [
            new("addresses", Join(PresentAddresses(plan)), Join(PlannedAddresses(plan))),
            new("ports", Join(ports), PlannedPorts(plan)),
            .. plan.Services.SelectMany(then => view.Services.GetValueOrDefault(then.Name!) is { } now ? Compare(now, then, plan) : []),
        ];
    }

    private IEnumerable<string> DescribeForeignLimit(AddressFamily family)
    {
        int count = new ForeignServices(cluster, options).Published(family).DistinctBy(one => one.Address).Count();
        if (count > ForeignServices.AddressesMax)
        {
            yield return $"Other load balancers have {count} {GroupNames.WordOf(family)} addresses. GaleLB reserves at most "
                + $"{ForeignServices.AddressesMax}, and can give the others to its own Services if its pools have them.";
        }
    }

    private IEnumerable<string> DescribeNodes(string[] planned)
    {
        if (planned.Except(view.Nodes).ToArray() is { Length: > 0 } added)
            yield return $"Nodes to add: {Join(added)}";
        if (view.Nodes.Except(planned).ToArray() is { Length: > 0 } removed)
            yield return $"Nodes to remove: {Join(removed)}";
    }

    private IEnumerable<string> DescribeBinding()
    {
        string identity = Binding.IdentityOf(cluster, options);
        if (view.Controller is not { } bound || bound == identity)
            yield break;
        yield return $"warning: the group {options.Group} belongs to another cluster or class, {bound}. This plan applies only after a "
            + $"takeover, or after \"galectl groups bind {options.Group} {identity}\".";
    }

    private sealed record Comparison(string What, string Now, string Then);
}
