using System.Net;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Draws commands that a leader or an operator would send about a few nodes and clients.</summary>
internal static class CommandMix
{
    private const int Nodes = 3;

    public static Command Draw(ClusterState state, Random random)
    {
        int number = 1 + random.Next(Nodes);
        string node = $"node-{number}";
        LogIndex seen = state.FindNode(node)?.LastChange ?? LogIndex.Zero;
        NodeDescription description = new(1 + (ulong)random.Next(3), IPAddress.Parse($"10.1.0.{number}"), 8000, 100, []);
        ClientPrefix clients = new(IPAddress.Parse($"192.168.{number}.0"), 24);
        bool force = random.Next(2) == 0;
        // A run is short, so new nodes get into the forwarding table first.
        return (seen == LogIndex.Zero ? 0 : random.Next(16)) switch
        {
            0 => new NodeRegister(node, seen, description, Serving: random.Next(5) != 0),
            1 => new NodeReturned(node, seen),
            2 => new NodeDown(node, seen, random.GetItems([DownReason.Timeout, DownReason.NotServing, DownReason.Leaving], 1)[0]),
            3 => new DrainNode(node, force),
            4 => new UndrainNode(node),
            5 => new SetNodeWeight(node, (ushort)random.Next(300), Force: true),
            6 => new BanNode(node, 1_000, "test", force),
            7 => new UnbanNode(node),
            8 => new RemoveNode(node, force),
            9 => new BlockClients(clients, DurationMs: null, "test"),
            10 => new UnblockClients(clients),
            11 => new NodeFlowsRefused(node, seen),
            _ => new NodeRoutable(node, seen),
        };
    }
}
