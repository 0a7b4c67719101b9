using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.State.Forwarding;

namespace GaleLb.Kube.Planning;

/// <summary>Decides which ports are served if Services compete. What is served stays; after that, older Services come first.</summary>
internal static class Admission
{
    /// <param name="present">The names of the group's services in GaleLB.</param>
    /// <param name="room">How many services the group can have.</param>
    /// <returns>The Services of gale-kube, in the order of their precedence.</returns>
    public static ImmutableArray<ServiceWish> Of(IEnumerable<Service> services, KubeOptions options, IReadOnlySet<string> present, int room)
    {
        GroupNames names = new(options.Group);
        ServiceWish[] wishes =
        [
            .. services.Where(service => ServiceWish.IsWanted(service, options)).Select(ServiceWish.Read)
                .OrderBy(wish => !wish.Ports.Any(port => present.Contains(names.Of(wish.Key, port)))).ThenBy(wish => wish.Published.IsEmpty)
                .ThenBy(wish => wish.Service.Metadata.CreationTimestamp).ThenBy(wish => wish.Key.ToString(), StringComparer.Ordinal),
        ];
        Dictionary<(string Claim, int Port, string Protocol), ObjectKey> owners = [];
        foreach (bool isPresent in (bool[])[true, false])
        {
            for (int i = 0; i < wishes.Length; i++)
            {
                ServiceWish wish = wishes[i];
                wishes[i] = Admit(wish, [.. wish.Ports.Where(port => present.Contains(names.Of(wish.Key, port)) == isPresent)]);
            }
        }

        return [.. wishes];

        ServiceWish Admit(ServiceWish wish, List<ServicePort> ports)
        {
            foreach (ServicePort port in ports.ToArray())
            {
                if (!owners.TryGetValue((wish.ClaimKey, port.Port, port.Protocol), out ObjectKey owner))
                    continue;
                ports.Remove(port);
                wish = wish.Without(
                    [port], new(Reason.PortInUse, $"The Service {owner} has port {ServiceWish.Describe([port])} at the shared address."));
            }

            if (ports.Count > 0 && owners.Count + ports.Count > room)
            {
                return wish.Without(ports, new(
                    Reason.LimitReached,
                    $"GaleLB has at most {ForwardingTable.ServicesMax} services, one for each port of a Service. "
                    + $"There is no room for {ServiceWish.Describe(ports)}."));
            }

            ports.ForEach(port => owners.Add((wish.ClaimKey, port.Port, port.Protocol), wish.Key));
            return wish;
        }
    }
}
