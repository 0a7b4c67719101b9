using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests which mode <c>xdp_mode = "auto"</c> selects for different interfaces and drivers.</summary>
public sealed class ModeSelectionTests
{
    private const XdpFeatures Whole = XdpFeatures.Basic | XdpFeatures.Redirect | XdpFeatures.Transmit;

    private static readonly Link PublicCard = new(2, "eth0", default, 1500, IsUp: true, Parent: 0, VlanId: 0, MergedMax: 0);
    private static readonly Link PrivateCard = PublicCard with { Ifindex = 3, Name = "eth1" };
    private static readonly Link Veth = PublicCard with { Ifindex = 4, Name = "veth0", Kind = "veth" };
    private static readonly Link Bond = PublicCard with { Ifindex = 5, Name = "bond0", Kind = "bond", BondMode = BondMode.Lacp };
    private static readonly Link[] Ports =
        [PublicCard with { Ifindex = 6, Name = "eth2", Master = 5 }, PublicCard with { Ifindex = 7, Name = "eth3", Master = 5 }];

    [Fact]
    public void Cards_ThatRedirectAndTransmit_HaveNativeXdp()
    {
        ModeChoice choice = Choose(PublicCard, PrivateCard);
        choice.Should().Be(
            ModeChoice.Automatic(XdpMode.Native, "the driver of eth0 runs XDP, and that of eth1 transmits what XDP redirects"));
        Choose(PublicCard, PublicCard).Mode.Should().Be(XdpMode.Native, "one card may be both sides");
        Choose(PublicCard, Vlan(PrivateCard)).Mode.Should().Be(XdpMode.Native, "the programs write the tag");
    }

    [Theory]
    [InlineData("bridge")]
    [InlineData("macvlan")]
    [InlineData("veth")]
    [InlineData("team")]
    [InlineData("wireguard")]
    public void SoftwareDevice_OnEitherSide_HasTc(string kind)
    {
        Link device = PublicCard with { Ifindex = 9, Name = "soft0", Kind = kind };
        foreach (ModeChoice choice in (ModeChoice[])[Choose(device, PrivateCard), Choose(PublicCard, device)])
        {
            (choice.Mode, choice.NeedsTcBehind).Should().Be((XdpMode.Tc, false));
            choice.Reason.Should().Contain("soft0").And.Contain(kind);
        }
    }

    [Fact]
    public void Node_BehindAnInterfaceThatXdpCannotRedirectTo_HasTc()
    {
        ModeChoice choice = Selection().Choose(XdpMode.Auto, [PublicCard], PrivateCard, Veth);
        choice.Should().Be(ModeChoice.Automatic(XdpMode.Tc, "some nodes are reached by veth0, which does not transmit what XDP redirects"));
    }

    [Fact]
    public void Vlan_OnThePublicSide_HasTc() => Choose(Vlan(PublicCard), PrivateCard).Mode.Should().Be(XdpMode.Tc);

    /// <summary>XDP runs on every port of a bond, including the inactive port, because a switch may flood frames to it.</summary>
    [Theory]
    [InlineData(BondMode.Lacp, XdpMode.Native, XdpMode.Native)]
    [InlineData(BondMode.Xor, XdpMode.Native, XdpMode.Native)]
    [InlineData(BondMode.RoundRobin, XdpMode.Native, XdpMode.Native)]
    [InlineData(BondMode.ActiveBackup, XdpMode.Tc, XdpMode.Native)]
    [InlineData(BondMode.AdaptiveLoadBalancing, XdpMode.Tc, XdpMode.Tc)]
    [InlineData(BondMode.TransmitLoadBalancing, XdpMode.Tc, XdpMode.Tc)]
    [InlineData(BondMode.Broadcast, XdpMode.Tc, XdpMode.Tc)]
    public void Bond_OfCards_HasWhatItsModeAllows(BondMode mode, XdpMode onPublicSide, XdpMode onPrivateSide)
    {
        Link bond = Bond with { BondMode = mode };
        (Choose(bond, PrivateCard, Ports).Mode, Choose(PublicCard, bond, Ports).Mode).Should().Be((onPublicSide, onPrivateSide));
    }

    [Fact]
    public void Bond_WithoutPortsOrWithOneThatIsNoCard_HasTc()
    {
        Choose(Bond, PrivateCard).Mode.Should().Be(XdpMode.Tc);
        Choose(Bond, PrivateCard, Ports[0], Veth with { Master = 5 }).Mode.Should().Be(XdpMode.Tc);
    }

    [Theory]
    [InlineData("nfp", XdpFeatures.Basic, XdpMode.Tc)]
    [InlineData("e1000e", XdpFeatures.None, XdpMode.Tc)]
    [InlineData("mlx4_en", XdpFeatures.Basic | XdpFeatures.Redirect, XdpMode.Tc)]
    [InlineData("ixgbe", XdpFeatures.Basic, XdpMode.Tc)]
    [InlineData("ixgbe", XdpFeatures.Basic | XdpFeatures.Redirect, XdpMode.Native)]
    public void Driver_ThatLacksAPart_HasTcOnEitherSide(string driver, XdpFeatures features, XdpMode expected)
    {
        XdpAbility ability = XdpAbility.Of(driver, features, new Version(6, 12));
        ModeSelection selection = new(
            new NetworkSnapshot([PublicCard, PrivateCard], []),
            card => card == PublicCard ? ability : XdpAbility.Of("ice", Whole, new(6, 12)));
        selection.Choose(XdpMode.Auto, [PublicCard], PrivateCard).Mode.Should().Be(expected);
        selection.Choose(XdpMode.Auto, [PrivateCard], PublicCard).Mode.Should().Be(expected);
    }

    [Theory]
    [InlineData("virtio_net", 1, null)]
    [InlineData("igb", 1, null)]
    [InlineData("ixgbe", 1, null)]
    [InlineData("ice", 1, null)]
    [InlineData("mlx5_core", 96, null)]
    [InlineData("i40e", 96, null)]
    [InlineData("mlx5_core", 63, "has 63 queues for 96 CPUs")]
    [InlineData("i40e", 95, "has 95 queues for 96 CPUs")]
    [InlineData("bnxt_en", 96, "bnxt_en, is not among those")]
    [InlineData("igc", 96, "igc, is not among those")]
    [InlineData("vmxnet3", 96, "vmxnet3, is not among those")]
    [InlineData("gve", 96, "gve, is not among those")]
    [InlineData("ena", 96, "ena, is not among those")]
    public void Driver_ThatReportsAllFeatures_HasNativeXdpOnlyIfListed(string driver, int queues, string? reason)
    {
        Link[] asked = [PublicCard, Ports[1]];
        XdpAbility ability = XdpAbility.Of(driver, Whole, new Version(6, 12)) with { Queues = queues, Cpus = 96 };
        ModeSelection selection = new(
            new NetworkSnapshot([PublicCard, PrivateCard, Bond, .. Ports], []),
            card => asked.Contains(card) ? ability : XdpAbility.Of("ice", Whole, new(6, 12)));
        (Link Public, Link Private)[] sides =
        [
            (PublicCard, PrivateCard), (PrivateCard, PublicCard), (PrivateCard, Vlan(PublicCard)), (Bond, PrivateCard), (PrivateCard, Bond),
        ];

        foreach ((Link publicLink, Link privateLink) in sides)
        {
            ModeChoice choice = selection.Choose(XdpMode.Auto, [publicLink], privateLink);
            choice.Mode.Should().Be(reason is null ? XdpMode.Native : XdpMode.Tc);
            choice.Reason.Should().Contain(reason ?? "transmits");
            selection.Choose(XdpMode.Native, [publicLink], privateLink).Should().Be(new ModeChoice(XdpMode.Native, "set by xdp_mode"));
        }
    }

    [Theory]
    [InlineData(3046u, XdpMode.Native)]
    [InlineData(3047u, XdpMode.Tc)]
    public void Card_WithALargeMtu_HasTcWithoutAnAttempt(uint mtu, XdpMode expected)
    {
        Choose(PublicCard with { Mtu = mtu }, PrivateCard).Mode.Should().Be(expected);
        Choose(PublicCard, PrivateCard with { Mtu = mtu }).Mode.Should().Be(expected);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restart_AfterAProcessWithoutNativeXdpOrWithDetach_AttachesItOnlyIfItIsSet(bool detaches)
    {
        ModeSelection selection = new(new NetworkSnapshot([PublicCard, PrivateCard], []), _ => XdpAbility.Of("ice", Whole, new(6, 12)))
        {
            IsRestartWithoutXdp = !detaches,
            DetachesAtStop = detaches,
        };

        selection.Choose(XdpMode.Auto, [PublicCard], PrivateCard).Mode.Should().Be(XdpMode.Tc);
        selection.Choose(XdpMode.Native, [PublicCard], PrivateCard).Mode.Should().Be(XdpMode.Native);
    }

    [Theory]
    [InlineData("0\n", 1)]
    [InlineData("0-95\n", 96)]
    [InlineData("0-3,8-11\n", 12)]
    public void CountCpus_OfTheKernelsList_IncludesTheGaps(string list, int count) => XdpAbility.CountCpus(list).Should().Be(count);

    /// <summary>Kernels before 6.3 do not report XDP features, so only the name of the driver is known.</summary>
    [Theory]
    [InlineData("ixgbe", "5.10", true, true)]
    [InlineData("ena", "5.10", false, false)]
    [InlineData("ena", "5.15", true, true)]
    [InlineData("mlx4_en", "5.15", true, false)]
    [InlineData("ixgbevf", "6.1", false, false)]
    [InlineData("r8169", "6.1", false, false)]
    public void Driver_OfAKernelThatReportsNoFeatures_IsKnownByName(string driver, string kernel, bool redirects, bool transmits) =>
        XdpAbility.Of(driver, features: null, Version.Parse(kernel)).Should().Be(new XdpAbility(driver, redirects, transmits));

    /// <summary>A configured mode is kept. If XDP cannot forward every packet, TC handles the others.</summary>
    [Fact]
    public void Mode_ThatIsSet_Stays()
    {
        Set(XdpMode.Native, PublicCard).Should().Be((XdpMode.Native, false));
        Set(XdpMode.Native, Veth).Should().Be((XdpMode.Native, true));
        Set(XdpMode.Generic, PublicCard).Should().Be((XdpMode.Generic, true));
        Set(XdpMode.Tc, PublicCard).Should().Be((XdpMode.Tc, false));

        static (XdpMode, bool) Set(XdpMode mode, Link link)
        {
            ModeChoice choice = Selection().Choose(mode, [link], PrivateCard);
            choice.IsAutomatic.Should().BeFalse();
            return (choice.Mode, choice.NeedsTcBehind);
        }
    }

    [Fact]
    public void Choose_SeveralPublicInterfaces_IsNativeOnlyIfAllCan()
    {
        Selection().Choose(XdpMode.Auto, [PublicCard, PrivateCard], PrivateCard).Mode.Should().Be(XdpMode.Native);
        Selection().Choose(XdpMode.Auto, [PublicCard, Vlan(PublicCard)], PrivateCard).Mode.Should().Be(XdpMode.Tc);
        Selection().Choose(XdpMode.Native, [PublicCard, Veth], PrivateCard).NeedsTcBehind.Should().BeTrue();
    }

    private static ModeChoice Choose(Link publicLink, Link privateLink, params Link[] others) =>
        Selection(others).Choose(XdpMode.Auto, [publicLink], privateLink);

    private static ModeSelection Selection(params Link[] others) =>
        new(new NetworkSnapshot([PublicCard, PrivateCard, .. others], []), _ => XdpAbility.Of("ice", Whole, new Version(6, 12)));

    private static Link Vlan(Link parent) => parent with
    {
        Ifindex = 9,
        Name = "vlan0",
        Kind = "vlan",
        VlanId = 100,
        Parent = parent.Ifindex,
    };
}
