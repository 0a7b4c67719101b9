using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Nodes that L2 cannot reach, with the kernel's routes and neighbours. No packet is sent, so none can circle.</summary>
public sealed class UnreachedNodeTests
{
    [RootTheory]
    [InlineData("10.72.0.22", "10.79.0.1", "10.72.0.12", 24)]
    [InlineData("fd72::22", "fd79::1", "fd72::12", 64)]
    public void Nodes_BehindARouterOrOnAReplicasMachine_GetNoClientsAndAWarning(string second, string far, string other, int length)
    {
        using Lab lab = new();
        lab.Nodes[1].Ip($"addr add {second}/{length} dev eth0 nodad");
        lab.Balancer.Ip($"route add {far} via {other}");
        using KernelDataPlane plane = lab.StartDataPlane();
        OtherReplicas replicas = new([new PeerAddress("two", IPAddress.Parse(other), IsIntroduced: true)], []);
        plane.SetReplicaSource(() => Volatile.Read(ref replicas));
        ForwardingTable table = Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0).With(d => d with { Forwarding = ForwardingMode.L2 })],
            [Tables.Ring(0, 0, 1, 2, 3)],
            [Tables.Node(0, Lab.NodeOne), Tables.Node(1, IPAddress.Parse(second)), Tables.Node(2, IPAddress.Parse(far)),
                Tables.Node(3, Lab.PrivateOne)]);

        lab.Balancer.Do(() => plane.Apply(table));

        Wait.Until(() => Status().NextHops is [{ Resolved: true }, { L2Obstacle: not null }, ..], "the neighbours are known");
        Status().Warnings.Texts().Should().ContainMatch(
            "service service-0: forwarding \"l2\" cannot reach node node-1, because it has the MAC address * of replica two, *; "
            + $"node-2, because it is behind the router {other}; node-3, because it is on this replica's machine, *. The other nodes *");
        Chosen().Should().BeEquivalentTo([0]);
        Senders().Should().Be((1, true));

        Volatile.Write(ref replicas, OtherReplicas.None);

        Wait.Until(() => Status().NextHops[1].L2Obstacle is null, "the machine is no replica any more");
        Chosen().Should().BeEquivalentTo([0, 1]);
        Senders().Should().Be((0, false));

        DataPlaneStatus Status() => lab.Balancer.Do(() => plane.Status);

        IEnumerable<int> Chosen() => Enumerable.Range(40_000, 40).Select(port => lab.Balancer.Do(() => plane.Explain(
            Protocol.Tcp, new IPEndPoint(Lab.ClientOne, port), new IPEndPoint(Lab.VipOne, Lab.ServicePort), opening: true))!)
            .Select(decision => decision.Reason == "forwarded_l2" ? decision.Node!.Value.Value : -1).Distinct();

        (int Count, bool AreTested) Senders()
        {
            using BpfMap macs = BpfMap.OpenPinned($"{lab.PinDirectory}/replica_macs");
            using BpfMap settings = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
            settings.TryLookUp(0u, out GaleConfig config);
            return (macs.Keys<ulong>().Count, config.Flags.HasFlag(GaleConfigFlag.ReplicaMacs));
        }
    }
}
