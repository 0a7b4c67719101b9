using System.Net;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>The commands with which operators and replicas create, move and remove addresses.</summary>
internal static class AddressCommands
{
    public static readonly ServiceDefinition Web = new(
        "web", [IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1")], 443, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple,
        443);

    private static readonly IPAddress Source = IPAddress.Parse("10.1.0.100");

    /// <summary>Returns the next command that the cluster needs to have service addresses; null if it has them.</summary>
    public static Command? Missing(ClusterState state) =>
        !state.IsBootstrapped ? new Bootstrap(new ClusterId(7), 42, new ClusterSettings(new NodeHealthSettings(), []))
        : state.StateVersion < ClusterState.StateVersionMax ? new RaiseStateVersion(ClusterState.StateVersionMax)
        : state.FindService(Web.Name) is null ? new AddService(Web)
        : null;

    public static Command Draw(ClusterState state, MemberId member, Random random)
    {
        MemberId? home = state.Addresses.GetValueOrDefault(IpKey.Of(Source))?.Home;
        return random.Next(16) switch
        {
            0 => new RemoveService(Web.Name),
            1 => new SetSourceAddresses(home ?? member, home is null ? [Source] : []),
            2 or 3 or 4 => new MoveAddress(Source, home ?? member),
            5 or 6 => new SetMemberDrain(member, !state.DrainedMembers.Contains(member)),
            _ => new MoveAddress(Web.Addresses[random.Next(Web.Addresses.Length)], member),
        };
    }
}
