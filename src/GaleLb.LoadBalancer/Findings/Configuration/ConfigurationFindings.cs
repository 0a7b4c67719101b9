using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Compares the services and source addresses with the nodes, this machine and the other replicas. Not thread-safe.</summary>
/// <param name="members">Returns the last introductions of the other members, also of those that have failed since.</param>
/// <param name="unused">Returns the addresses that the file wants to move, but gives to no service.</param>
internal sealed class ConfigurationFindings(
    DataPlaneOptions options, IStateSource store, IMachineSource machine, Func<IEnumerable<Introduction>> members,
    Func<ImmutableArray<IPAddress>> unused)
{
    private readonly FamilyFindings _families = new(options);
    private (object Services, MachineView Machine, ImmutableArray<IPAddress> Unused)? _seen;
    private Finding[] _ofServices = [];
    private object? _nodes;

    public IEnumerable<Finding> Read()
    {
        if (!options.Forwards || store.State is not { IsBootstrapped: true } now)
            return [];
        (object Services, MachineView Machine, ImmutableArray<IPAddress> Unused) input = (now.Services, machine.View, unused());
        if (_seen != input || !ReferenceEquals(_nodes, now.Nodes))
        {
            _ofServices =
            [
                .. _families.Find(now, input.Machine),
                .. options.RoutesAddresses ? [] : ServiceAddressFindings.OnOtherInterfaces(now, input.Machine, options.PublicInterfaces),
                .. ServiceAddressFindings.WithoutService(now, input.Unused),
            ];
            (_seen, _nodes) = (input, now.Nodes);
        }

        return _ofServices.Concat(SourceAddressFindings.Find(options, now, input.Machine, members()))
            .Concat(WithdrawalFindings.Find(options, now));
    }
}
