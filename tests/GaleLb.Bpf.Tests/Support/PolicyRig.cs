using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>Opens and closes connections to the services of <see cref="World"/>, which have a policy.</summary>
internal sealed class PolicyRig(PacketRig rig)
{
    public const int Dropped = -1, Reset = -2;

    /// <summary>The id of the services.</summary>
    private const ushort Id = 1;

    private readonly Dictionary<IPEndPoint, ParsedFrame> _atNode = [];

    /// <param name="weights">Of the nodes of each family, which are all in its ring.</param>
    public void Begin(GaleServicePolicy policy, uint[] weights, int ports = 60_000)
    {
        World.SetUp(
            rig, weights.Length, slot => (ushort)(slot % weights.Length), flags: GaleConfigFlag.Limits | GaleConfigFlag.PoliciesOnly,
            ports: ports);
        rig.IgnoreWaits();
        using (BpfMappedArray limits = rig.Map("node_limits").MapMemory())
            limits.Bytes.Clear();
        BpfMap services = rig.Map("services");
        foreach (GaleServiceKey key in services.Keys<GaleServiceKey>())
        {
            services.TryLookUp(key, out GaleService service);
            services.Update(key, service with { Flags = policy.Flags });
        }

        rig.Map("service_policies").Update((uint)Id, policy with { FirstId = Id, Members = (ushort)(2 * weights.Length) });
        for (uint n = 0; n < 2 * weights.Length; n++)
        {
            rig.Map("service_members").Update(
                (Id << 16) | n, new GaleMember { NodeIndex = (n % 2 * World.FirstSix) + (n / 2), Weight = weights[n / 2] });
        }
    }

    /// <summary>Returns the node that has the connection, <see cref="Dropped"/> or <see cref="Reset"/>.</summary>
    public int Connect(IPEndPoint client)
    {
        int node = Send(client, PacketBuilder.Syn);
        return node < 0 ? node : Confirm(client);
    }

    /// <summary>Completes a handshake whose SYN has reached a node.</summary>
    public int Confirm(IPEndPoint client)
    {
        Answer(client, PacketBuilder.Syn | PacketBuilder.Ack);
        return Send(client, PacketBuilder.Ack);
    }

    public void Close(IPEndPoint client)
    {
        Send(client, PacketBuilder.Fin | PacketBuilder.Ack);
        Answer(client, PacketBuilder.Fin | PacketBuilder.Ack);
    }

    /// <summary>Returns the node that gets the packet, <see cref="Dropped"/> or <see cref="Reset"/>.</summary>
    public int Send(IPEndPoint client, byte flags, byte protocol = PacketBuilder.Tcp)
    {
        IPEndPoint service = World.Vip(client.AddressFamily == World.VipFour.AddressFamily);
        (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, service, protocol, flags));
        if (Verdict.Name(GaleObject.XdpPublic, verdict) != Verdict.Redirect)
            return Dropped;
        ParsedFrame sent = ParsedFrame.From(frame);
        if (sent.Destination.Equals(client))
            return Reset;
        _atNode[client] = sent;
        return sent.Destination.Address.GetAddressBytes()[^1];
    }

    public void Answer(IPEndPoint client, byte flags) => rig.Run(
        GaleObject.TcPrivate, PacketBuilder.Build(_atNode[client].Destination, _atNode[client].Source, PacketBuilder.Tcp, flags));

    /// <summary>Runs a pass of gale_sweep.</summary>
    /// <param name="goesOn">Called between the steps; false aborts the pass.</param>
    public void Sweep(Func<bool>? goesOn = null)
    {
        BpfMap sweep = rig.Map("sweep");
        sweep.Update(0u, default(GaleSweep));
        for (GaleSweep walked = default; walked.Next < (ulong)rig.Table.Sets << 5; sweep.TryLookUp(0u, out walked))
        {
            FlowSweeper.RunStep(rig.Program(GaleObject.Sweep), slots: 50);
            if (goesOn?.Invoke() == false)
                break;
        }

        sweep.Update(0u, default(GaleSweep));
    }

    /// <summary>Removes all entries of node_tallies or client_tallies, as the kernel does with some when the map is full.</summary>
    public void Evict(string map)
    {
        foreach (GaleAddress key in rig.Map(map).Keys<GaleAddress>())
            rig.Map(map).Delete(key);
    }
}
