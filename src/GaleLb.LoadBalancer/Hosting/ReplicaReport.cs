using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// The part of an introduction that reports this replica's status. The links to peers start with it, so no introduction lacks a source.
/// </summary>
/// <param name="fitness">Returns how well this replica serves clients.</param>
/// <param name="findings">Returns the findings that are sent with the fitness.</param>
/// <param name="access">Returns who calls this replica.</param>
internal sealed class ReplicaReport(
    ClusterModule cluster, IDataPlane dataPlane, Func<Fitness?> fitness, Func<FindingReport?> findings, Func<AccessReport?> access)
{
    public void WriteTo(Introduction own)
    {
        StateVersionHold hold = cluster.Versions.Current;
        own.HoldsStateVersion = hold.IsHeld;
        own.HoldIndex = hold.Index.Value;
        own.TakesFlows = dataPlane.Copier is not null;
        own.TakesDirectFlows = dataPlane.DirectCopier is not null;
        own.Controllers = cluster.Controllers.Share();
        own.Access = access();
        own.SharedMachines = cluster.Sharing.IsOn;
        own.Fitness = fitness();
        own.Fitness?.Findings = findings();
        own.Machine = cluster.OwnMachine?.Describe();
        MachineView local = cluster.LocalMachine();
        own.OwnAddresses.AddRange(local.Own.Select(BytesOf));
        own.Gateways.AddRange(local.Gateways.Select(BytesOf));
        own.FurtherAddresses.AddRange(local.Further.Select(BytesOf));
    }

    private static ByteString BytesOf(IPAddress address) => ByteString.CopyFrom(address.GetAddressBytes());
}
