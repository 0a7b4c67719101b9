using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// The part of an introduction that reports this replica's status. The links to peers start with it, so no introduction lacks a source.
/// </summary>
/// <param name="access">Knows who calls this replica; null without TLS.</param>
internal sealed class ReplicaReport(
    ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, FindingBoard findings, AccessMonitor? access)
{
    public void WriteTo(Introduction own)
    {
        StateVersionHold hold = cluster.Versions.Current;
        own.HoldsStateVersion = hold.IsHeld;
        own.HoldIndex = hold.Index.Value;
        if (cluster.States.Latest is { } state)
            (own.StateIndex, own.StateDigest) = (state.Index.Value, state.Digest);
        own.TakesFlows = plane.DataPlane.Copier is not null;
        own.TakesDirectFlows = plane.DataPlane.DirectCopier is not null;
        own.Controllers = cluster.Controllers.Share();
        own.Access = access?.Report;
        own.SharedMachines = plane.Sharing.IsOn;
        own.Fitness = FitnessCodec.Write(context.Facts.Fitness.View.Own);
        own.Fitness.Findings = findings.Report;
        own.Machine = context.Environment.MachineIdentity?.Describe();
        MachineView local = context.Environment.Machine.View;
        own.OwnAddresses.AddRange(local.Own.Select(BytesOf));
        own.Gateways.AddRange(local.Gateways.Select(BytesOf));
        own.FurtherAddresses.AddRange(local.Further.Select(BytesOf));
    }

    private static ByteString BytesOf(IPAddress address) => ByteString.CopyFrom(address.GetAddressBytes());
}
