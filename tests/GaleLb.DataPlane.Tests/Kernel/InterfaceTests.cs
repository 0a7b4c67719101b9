using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>
/// Tests bulk traffic over typical server interfaces, with checksum and segmentation offload. <c>./build.sh kernels --interfaces</c> tests
/// more kinds of interfaces, which the kernel of this machine may not support.
/// </summary>
public sealed class InterfaceTests
{
    private const string Plain = "";
    private const int Bytes = 10_000_000;
    private const int DatagramBytes = 1_000_000;

    public static TheoryData<XdpMode, string, string, XdpMode> Combinations()
    {
        TheoryData<XdpMode, string, string, XdpMode> rows = new()
        {
            { XdpMode.Auto, Plain, Plain, XdpMode.Tc },
            { XdpMode.Auto, "bridge", Plain, XdpMode.Tc },
            { XdpMode.Auto, Plain, "bridge", XdpMode.Tc },
            { XdpMode.Native, Plain, Plain, XdpMode.Native },
            { XdpMode.Generic, "bridge", "bridge", XdpMode.Generic },
        };
        if (!HasMacvlan())
            return rows;
        rows.Add(XdpMode.Auto, "macvlan", Plain, XdpMode.Tc);
        rows.Add(XdpMode.Auto, Plain, "macvlan", XdpMode.Tc);
        return rows;
    }

    [RootTheory]
    [MemberData(nameof(Combinations))]
    public void Traffic_BetweenInterfacesOfAnyKind_ComesBackWhole(XdpMode wanted, string onPublic, string onPrivate, XdpMode expected)
    {
        using Lab lab = new();
        lab.LeaveChecksumsToTheCard();
        lab.StartServers();
        lab.StartDatagramServers();
        if (onPublic != Plain)
            lab.Stack(onPublic, "public", "pub0");
        if (onPrivate != Plain)
            lab.Stack(onPrivate, "private", "priv0");
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(wanted) with
        {
            PublicInterface = onPublic == Plain ? "pub0" : "public",
            PrivateInterface = onPrivate == Plain ? "priv0" : "private",
        });
        ServiceRow stream = Tables.Service(0, null, Lab.ServicePort, 0);
        ServiceRow datagrams = Tables.Service(1, null, Lab.ServicePort, 0).With(d => d with { Protocol = Protocol.Udp });
        ulong index = 0;
        foreach ((IPAddress service, IPAddress node) in ((IPAddress, IPAddress)[])[(Lab.VipOne, Lab.NodeOne), (Lab.VipSix, Lab.NodeOneSix)])
        {
            lab.Balancer.Do(
                () => plane.Apply(
                    Tables.Of(++index, [stream, datagrams], [Tables.Ring(0, 0)], [Tables.Node(0, node, generation: (uint)index)])));
            Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");

            lab.Echo(service, Bytes).Should().Be($"same {Bytes}");
            lab.EchoDatagrams(service, DatagramBytes).Should().Be($"same {DatagramBytes}");
        }

        DataPlaneStatus status = lab.Balancer.Do(() => plane.Status);
        (status.Mode, status.Attached).Should().Be((expected, true));
        status.Interfaces[0].Reason.Should().NotBeNullOrEmpty();
        Counters counters = plane.ReadCounters();
        counters.Reasons.Where(r => r.Packets > 0 && (r.Reason.StartsWith("drop_") || r.Reason == "answered_too_big")).Should().BeEmpty();
    }

    private static bool HasMacvlan()
    {
        if (new RootFactAttribute().Skip is not null)
            return false;
        using NetworkNamespace space = new($"galedp-{Environment.ProcessId}-macvlan");
        space.Ip("link add below type veth peer name far");
        return Shell.TryRun("ip", "-n", space.Name, "link", "add", "link", "below", "name", "above", "type", "macvlan").Code == 0;
    }
}
