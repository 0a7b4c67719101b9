using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.State.Forwarding;

namespace GaleLb.Kube.Planning;

/// <summary>Decides which ports are served if Services compete. What is served stays; after that, older Services come first.</summary>
internal sealed class Admission(KubeOptions options)
{
    private readonly GroupNames _names = new(options.Group);

    /// <summary>A Service can have a megabyte of source ranges, so each version is read once.</summary>
    private readonly ConditionalWeakTable<Service, DesiredService> _read = [];

    /// <param name="present">The names of the group's services in GaleLB.</param>
    /// <param name="room">How many services these Services can have.</param>
    /// <returns>The Services of gale-kube, in the order of their precedence.</returns>
    public ImmutableArray<DesiredService> Of(IEnumerable<Service> services, IReadOnlySet<string> present, int room)
    {
        HashSet<ObjectKey> served = [.. present.Select(_names.ServiceOf).OfType<ObjectKey>()];
        (DesiredService Desired, ILookup<bool, ServicePort> ByPresence)[] ordered =
        [
            .. services.Where(service => DesiredService.IsWanted(service, options))
                .Select(service => _read.GetValue(service, DesiredService.Read))
                .Select(desired => (Desired: desired, ByPresence: desired.Ports.ToLookup(port => IsPresent(desired, port))))
                .OrderBy(one => !one.ByPresence.Contains(true)).ThenBy(one => one.Desired.Published.IsEmpty)
                .ThenBy(one => one.Desired.Service.Metadata.CreationTimestamp)
                .ThenBy(one => one.Desired.Key.ToString(), StringComparer.Ordinal),
        ];
        Dictionary<(string Claim, int Port, string Protocol), ObjectKey> owners = [];
        foreach (bool isPresent in (bool[])[true, false])
        {
            for (int i = 0; i < ordered.Length; i++)
                ordered[i].Desired = Admit(ordered[i].Desired, ordered[i].ByPresence[isPresent], owners, room);
        }

        return [.. ordered.Select(one => one.Desired)];

        bool IsPresent(DesiredService desired, ServicePort port) =>
            served.Contains(desired.Key) && present.Contains(_names.Of(desired.Key, port));
    }

    private static DesiredService Admit(
        DesiredService desired, IEnumerable<ServicePort> ports,
        Dictionary<(string Claim, int Port, string Protocol), ObjectKey> owners, int room)
    {
        string claim = desired.ClaimKey;
        ILookup<bool, ServicePort> byUse = ports.ToLookup(port => owners.ContainsKey((claim, port.Port, port.Protocol)));
        ServicePort[] taken = [.. byUse[true]], free = [.. byUse[false]];
        if (taken is [var first, ..])
        {
            ObjectKey owner = owners[(claim, first.Port, first.Protocol)];
            desired = desired.Without(
                taken, new(Reason.PortInUse, $"The Service {owner} has port {DesiredService.Describe([first])} at the shared address."));
        }

        if (free.Length > 0 && owners.Count + free.Length > room)
        {
            return desired.Without(free, new(
                Reason.LimitReached,
                $"GaleLB has at most {ForwardingTable.ServicesMax} services, one for each port of a Service. "
                + $"There is no room for {DesiredService.Describe(free)}."));
        }

        foreach (ServicePort port in free)
            owners.Add((claim, port.Port, port.Protocol), desired.Key);
        return desired;
    }
}
