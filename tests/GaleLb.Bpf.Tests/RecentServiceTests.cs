using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>The copies of services that each processor keeps.</summary>
public sealed class RecentServiceTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private int _clients;

    [RootTheory]
    [InlineData("203.0.113.80:1{0:000}")]
    [InlineData("[2001:db8:f::{0}]:80")]
    [InlineData("[2001:db8:{0}::80]:80")]
    public void Services_MoreThanThereIsRoomFor_AreNeverConfused(string pattern)
    {
        World.SetUp(rig, 1, _ => 0);
        (IPEndPoint Address, byte Protocol, int Target)[] services =
        [
            .. from n in Enumerable.Range(2, 600)
               let address = IPEndPoint.Parse(string.Format(null, pattern, n / 2))
               select (address, n % 2 == 0 ? Tcp : Udp, 2_000 + n),
        ];
        Array.ForEach(services, service => Put(rig.Map("services"), service.Address, service.Protocol, service.Target));

        foreach ((IPEndPoint address, byte protocol, int target) in services)
            (TargetOf(address, protocol), TargetOf(address, protocol)).Should().Be((target, target));
    }

    [RootFact]
    public void Service_ChangesWhileCopiesAreForbidden_EachValueIsUsedAtOnce()
    {
        World.SetUp(rig, 1, _ => 0);
        BpfMap services = rig.Map("services");
        TargetOf(World.VipFour, Tcp).Should().Be(8080);

        rig.Small.ForbidCopiesOfServices();
        foreach (int target in (int[])[81, 82])
        {
            Put(services, World.VipFour, Tcp, target);
            TargetOf(World.VipFour, Tcp).Should().Be(target);
        }

        Put(services, World.VipFour, Tcp, 83);
        rig.Small.AllowCopiesOfServices();
        TargetOf(World.VipFour, Tcp).Should().Be(83);
    }

    [RootFact]
    public void Service_AddedWhereThereWasNone_GetsTheNextPacket()
    {
        World.SetUp(rig, 1, _ => 0);
        IPEndPoint added = new(World.VipFour.Address, 4_000);
        (TargetOf(added, Tcp), TargetOf(added, Tcp)).Should().Be((4_000, 4_000), "packets for no service pass unchanged");

        Put(rig.Map("services"), added, Tcp, 81);

        TargetOf(added, Tcp).Should().Be(81);
    }

    private static bool IsFour(IPEndPoint service) => service.AddressFamily == World.VipFour.AddressFamily;

    private static void Put(BpfMap services, IPEndPoint address, byte protocol, int target) => services.Update(
        new GaleServiceKey { Address = GaleAddress.From(address.Address), Port = new((ushort)address.Port), Protocol = protocol },
        new GaleService { Ring = IsFour(address) ? 0u : 1u, TargetPort = new((ushort)target) });

    private int TargetOf(IPEndPoint service, byte protocol)
    {
        (_, byte[] frame) = rig.Run(GaleObject.XdpPublic, Build(World.Client(IsFour(service), _clients++), service, protocol, Syn));
        return ParsedFrame.From(frame).Destination.Port;
    }
}
