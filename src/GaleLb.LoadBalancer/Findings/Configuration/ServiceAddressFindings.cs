using System.Collections.Immutable;
using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Finds addresses at which the packet programs get no clients.</summary>
internal static class ServiceAddressFindings
{
    public static IEnumerable<Finding> OnOtherInterfaces(ClusterState state, MachineView machine, IReadOnlyList<string> interfaces)
    {
        IPNetwork[] served = [.. interfaces.SelectMany(name => machine.Find(name).Subnets)];
        string publicInterface = string.Join(" or ", interfaces);
        // Routing daemons and kube-proxy keep service addresses on lo, or without a subnet.
        (string Name, IPNetwork Subnet)[] networks =
        [
            .. machine.Interfaces.Where(i => i.Name != "lo")
                .SelectMany(i => i.Addresses.Where(a => a.HasSubnet), (i, a) => (i.Name, a.Subnet)),
        ];
        IEnumerable<(string Name, ImmutableArray<IPAddress> Addresses)> users =
            state.Services.Values.Select(s => (s.Name, s.Definition.Addresses)).Concat(state.Floating.Select(f => ("", f.Addresses)));
        foreach ((string service, ImmutableArray<IPAddress> addresses) in users)
        {
            foreach (IPAddress address in addresses.Where(a => !served.Any(subnet => subnet.Contains(a))))
            {
                if (networks.FirstOrDefault(network => network.Subnet.Contains(address)) is not { Name: not null } other)
                {
                    if (machine.PublicRoutes.Any(subnet => subnet.Contains(address)))
                        continue;
                    yield return new Finding(
                        FindingCode.AddressOutsideSubnets,
                        $"The address is in no subnet of {publicInterface}. Unless a router sends its clients here, correct it.")
                    {
                        Subject = address.ToString(),
                    };
                    continue;
                }
                string effect = service.Length == 0
                    ? $"it floats on {publicInterface}"
                    : $"only packets that arrive on {publicInterface} are balanced";
                yield return new Finding(
                    FindingCode.AddressOnOtherInterface,
                    $"{address} is in the network {other.Subnet} of {other.Name}, but {effect}. "
                    + $"Use an address in the network of {publicInterface}, or add {other.Name} to net_interface_public.")
                {
                    Service = service,
                    Subject = address.ToString(),
                };
            }
        }
    }

    public static IEnumerable<Finding> WithoutService(ClusterState state, IEnumerable<IPAddress> unused) =>
        unused.Where(address => !ServiceAddresses.Has(state, address)).Select(address => new Finding(
            FindingCode.AddressWithoutService,
            $"No replica answers at {address}, because [[services]] replaces the service of [public_interface], which names it. Move it "
            + "to the addresses of a service and apply the file, or remove it from the file of each replica.")
        {
            Subject = address.ToString(),
            IsOfCluster = true,
        });
}
