using System.Collections.Immutable;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.State.Forwarding;

namespace GaleLb.Kube.Planning;

/// <summary>What the group has in GaleLB.</summary>
/// <param name="Services">By name.</param>
internal sealed record GroupHoldings(
    IReadOnlyDictionary<string, ServiceDocument> Services, IReadOnlyList<AssignmentDocument> Addresses, KeptState Kept);

/// <param name="Services">The Services of gale-kube, in the order of their precedence.</param>
/// <param name="Claims">In the order in which GaleLB is to serve them.</param>
internal sealed record Admitted(ImmutableArray<DesiredService> Services, ImmutableArray<AddressSlot> Claims);

/// <summary>Decides which ports are served if Services compete. What is served stays; after that, older Services come first.</summary>
internal sealed class Admission(KubeOptions options)
{
    public static readonly ImmutableArray<AddressFamily> Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    private readonly GroupNames _names = new(options.Group);

    /// <summary>A Service can have a megabyte of source ranges, so each version is read once.</summary>
    private readonly ConditionalWeakTable<Service, DesiredService> _read = [];

    public static Verdict PortInUse(ObjectKey owner, ServicePort port) =>
        new(Reason.PortInUse, $"The Service {owner} has port {DesiredService.Describe([port])} at the shared address.");

    /// <param name="room">How many services these Services can have.</param>
    public Admitted Of(ClusterSnapshot cluster, GroupHoldings holdings, int room)
    {
        ILookup<ObjectKey?, ServiceDocument> served = holdings.Services.Values.ToLookup(service => _names.ServiceOf(service.Name));
        var wanted = cluster.Services.Values.Where(service => DesiredService.IsWanted(service, options))
            .Select(service => _read.GetValue(service, DesiredService.Read).ServedBy([.. served[service.Metadata.Key]]))
            .Select(desired => (Desired: desired, ByPresence: desired.Ports.ToLookup(port => IsPresent(desired, port))));
        (DesiredService Desired, ILookup<bool, ServicePort> ByPresence)[] ordered =
        [
            .. wanted.OrderBy(one => !one.ByPresence.Contains(true)).ThenBy(one => one.Desired.Published.IsEmpty)
                .ThenBy(one => one.Desired.Service.Metadata.CreationTimestamp)
                .ThenBy(one => one.Desired.Key.ToString(), StringComparer.Ordinal),
        ];
        Dictionary<AddressFamily, AddressLayout> layouts = Families.ToDictionary(family => family, family => new AddressLayout(
            family, ordered.Select(one => one.Desired), new ForeignServices(cluster, options), holdings));
        for (int i = 0; i < ordered.Length; i++)
        {
            DesiredService desired = ordered[i].Desired;
            ordered[i].Desired = desired with { Placements = [.. desired.Families.Select(f => layouts[f].Placements[desired.Key])] };
        }

        Dictionary<(AddressSlot Claim, int Port, string Protocol), ObjectKey> owners = [];
        foreach (bool isPresent in (bool[])[true, false])
        {
            for (int i = 0; i < ordered.Length; i++)
                ordered[i].Desired = Admit(ordered[i].Desired, ordered[i].ByPresence[isPresent], owners, ref room);
        }

        // A Service that cannot be served gets no new address. An address in a status is adopted before a new Service can get it.
        IEnumerable<Placement> servable = ordered.Where(one => !one.Desired.Ports.IsEmpty).SelectMany(one => one.Desired.Placements);
        IEnumerable<AddressSlot> targets = servable.OrderBy(one => one.Wish.Address is null).ThenBy(one => one.Home is { Held: null })
            .Select(one => one.Target).OfType<AddressSlot>();
        IEnumerable<AddressSlot> inUse = Families.SelectMany(family => layouts[family].InUse);
        AddressSlot[] slots = [.. inUse.Union(targets)];
        return new Admitted([.. ordered.Select(one => one.Desired)], [.. slots, .. slots.SelectMany(slot => slot.Alternatives)]);

        bool IsPresent(DesiredService desired, ServicePort port) =>
            served.Contains(desired.Key) && holdings.Services.ContainsKey(_names.Of(desired.Key, port));
    }

    private static DesiredService Admit(
        DesiredService desired, IEnumerable<ServicePort> ports,
        Dictionary<(AddressSlot Claim, int Port, string Protocol), ObjectKey> owners, ref int room)
    {
        AddressSlot[] claims = [.. desired.Placements.SelectMany(placement => placement.Slots)];
        ILookup<bool, ServicePort> byUse = ports.ToLookup(port => PlacesOf(port).Any(owners.ContainsKey));
        ServicePort[] taken = [.. byUse[true]], free = [.. byUse[false]];
        if (taken is [var first, ..])
            desired = desired.Without(taken, PortInUse(owners[PlacesOf(first).First(owners.ContainsKey)], first));
        if (free.Length > 0 && free.Length > room)
        {
            return desired.Without(free, new(
                Reason.LimitReached,
                $"GaleLB has at most {ForwardingTable.ServicesMax} services, one for each port of a Service. "
                + $"There is no room for {DesiredService.Describe(free)}."));
        }

        room -= free.Length;
        foreach ((AddressSlot, int, string) place in free.SelectMany(PlacesOf))
            owners.Add(place, desired.Key);
        return desired;

        IEnumerable<(AddressSlot, int, string)> PlacesOf(ServicePort port) => claims.Select(claim => (claim, port.Port, port.Protocol));
    }
}
