using System.Net;
using GaleLb.DataPlane;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Finds the service addresses that no replica reports as held or announced. The log only says who should have them.</summary>
internal static class UnservedAddresses
{
    /// <summary>Returns the addresses that this replica reports. One on lo brings no clients without a BGP session.</summary>
    public static IEnumerable<IPAddress> ServedHere(IServiceAddresses dataPlane, FitnessView fitness) =>
        fitness.Own.IsUnannounced ? [] : dataPlane.HeldAddresses;

    /// <param name="hasLog">Whether this replica has been in a cluster.</param>
    /// <param name="mayBeLeased">Whether the leader may be renewing the lease of an address.</param>
    public static IEnumerable<Finding> Find(ClusterState state, FindingsView view, bool hasLog, Func<IPAddress, bool> mayBeLeased)
    {
        if (view.MissesRunningReplicas)
            return [];
        // The file of a witness need not say that addresses move.
        bool isKnownToMove = view.Reports.Any(report => report.Served is not null);
        if (!isKnownToMove && view.Reports.Any(report => report.Forwards))
            return Each(ServiceAddresses.Floating(state), "No replica moves addresses. Restart them with failover = \"arp\".");
        if (!isKnownToMove || view.ForwardingMembers == 0 || view.Reports.Any(report => report is { Forwards: true, Served: null }))
            return [];
        HashSet<IPAddress> served = [.. view.Reports.SelectMany(report => report.Served ?? Enumerable.Empty<IPAddress>())];
        // After a start, only a leader can say which entries of the log count.
        if (!state.IsBootstrapped && hasLog && served.Count == 0)
            return [new(FindingCode.AddressUnserved, "No replica within reach holds or announces any address. Restore the quorum.")];
        string message = view.HasLeader
            ? "No replica holds or announces the address. Check /readyz, the public link and any BGP sessions of each replica."
            : "No replica within reach holds or announces the address, because there is no leader. Restore the quorum.";
        string ofFloating = view.HasLeader
            ? "No replica holds the floating address. `galectl addresses` shows their checks. If a server needs the address to "
                + "start, set start_time."
            : message;
        // With BGP, the log assigns only source addresses, and a stopped replica opens no connections without them.
        if (!view.HasLeader && !state.Addresses.IsEmpty && state.Addresses.Values.All(assigned => assigned.IsSource))
            message += " Until then, stop the routing daemon wherever gale-lb is stopped, so that no route of last resort leads there.";
        return
        [
            .. ServiceAddresses.Of(state).Values.Except(served.Concat(state.WithdrawnAddresses)).SelectMany(one => Describe(one, message)),
            .. ServiceAddresses.Floating(state).Except(served).SelectMany(one => Describe(one, ofFloating)),
        ];

        // Requests for leases are small, so they can pass a link on which reports get lost.
        IEnumerable<Finding> Describe(IPAddress address, string withoutHolder)
        {
            MemberId holder = state.Addresses.GetValueOrDefault(IpKey.Of(address))?.Holder ?? MemberId.None;
            if (holder.IsNone || !view.HasLeader || !mayBeLeased(address))
                return Each([address], withoutHolder);
            return view.Reports.Any(report => report.Member == holder)
                ? Each([address], $"It is assigned to replica {holder}, which does not use it. Check /readyz and the public link there.")
                : [];
        }
    }

    /// <summary>Whether the log names a holder of which there is no report, so that nothing is known about its clients.</summary>
    public static bool MissesHolder(ClusterState state, IReadOnlyList<ReplicaFindings> reports) => state.Addresses.Values
        .Where(assigned => assigned is { IsSource: false, Holder.IsNone: false })
        .Any(assigned => !reports.Any(report => report.Member == assigned.Holder) && !IsServed(assigned.Address, reports));

    /// <summary>Whether a replica reports the address of such a finding. A follower can hear of one of which the leader does not.</summary>
    public static bool IsRefuted(Finding finding, IEnumerable<ReplicaFindings> reports) =>
        finding.Code == FindingCode.AddressUnserved && IPAddress.TryParse(finding.Subject, out IPAddress? address)
        && IsServed(address, reports);

    /// <summary>Returns whether the finding applies to an address. The list of findings may be too short to name all addresses.</summary>
    public static Func<IPAddress, bool> In(FindingsView view)
    {
        HashSet<string> named = [.. view.Visible.Where(one => one.Key.Code == FindingCode.AddressUnserved).Select(one => one.Key.Subject)];
        bool mayOmitSome = named.Count > 0
            && view.Reports.Any(report => report.Served is not null && report.Omitted + report.OthersOmitted > 0);
        return address => named.Contains(address.ToString()) || (mayOmitSome && !IsServed(address, view.Reports));
    }

    private static bool IsServed(IPAddress address, IEnumerable<ReplicaFindings> reports) =>
        reports.Any(report => report.Served?.Contains(address) == true);

    private static IEnumerable<Finding> Each(IEnumerable<IPAddress> addresses, string message) =>
        addresses.Select(address => new Finding(FindingCode.AddressUnserved, message) { Subject = address.ToString() });
}
