using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>Addresses that this replica holds, as the neighbours see them.</summary>
public sealed class MovingAddressesTests : IDisposable
{
    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    /// <summary>A bond does so when another of its interfaces takes over.</summary>
    [RootFact]
    public void Hold_PrivateInterfaceHasAnotherMacAddressNow_AnnouncesThat()
    {
        const string Address = "10.72.0.51", Mac = "02:00:00:00:00:51";
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options(XdpMode.Tc) with { MovesAddresses = true });
        _lab.Balancer.Ip($"link set priv0 address {Mac}");
        _lab.Nodes[0].Ip($"neigh replace {Address} lladdr 02:00:00:00:00:99 dev eth0 nud stale");

        Wait.Until(
            () =>
            {
                _lab.Balancer.Do(
                    () => plane.HoldAddresses(
                        [new ServiceAddressLease(IPAddress.Parse(Address), plane.LeaseClock + TimeSpan.FromSeconds(5), IsSource: true)]));
                return _lab.Nodes[0].Run("ip", "neigh", "show", Address).Contains(Mac, StringComparison.Ordinal);
            },
            "the node knows the new address");
    }

    /// <summary>A killed process leaves them for some seconds. The next one cannot read its maps if it has another member id.</summary>
    [RootFact]
    public void Start_AddressesWereHeldAMomentAgo_AreNotThisMachines()
    {
        IPAddress source = IPAddress.Parse("10.72.0.51");
        _lab.Balancer.Ip($"address add {source}/32 dev priv0 valid_lft 4 preferred_lft 0");

        using KernelDataPlane plane = _lab.StartDataPlane(
            _lab.Options(XdpMode.Tc) with { MovesAddresses = true, CopyFlows = true, SourceAddresses = [source] });
    }

    /// <summary>After a boot, clients still send their segments here. The table may be in the kernel before the copies.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Start_CopiesHaveYetToArrive_DropsSegmentsInsteadOfRefusingThem(bool copies)
    {
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options(XdpMode.Tc) with { MovesAddresses = true, CopyFlows = copies });

        using BpfMap config = BpfMap.OpenPinned($"{_lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig written).Should().BeTrue();
        written.Flags.HasFlag(GaleConfigFlag.Moving).Should().Be(copies);
    }

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Hold_AddressIsGivenUp_StillOpensConnectionsIfTheyAreCopied(bool copies)
    {
        _lab.StartServers();
        using KernelDataPlane plane = _lab.StartDataPlane(_lab.Options(XdpMode.Tc) with { MovesAddresses = true, CopyFlows = copies });
        _lab.Balancer.Do(() => plane.Apply(Tables.TwoNodes()));
        Wait.Until(() => _lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "both nodes resolved");
        string mac = _lab.Balancer.Run("ip", "-brief", "link", "show", "pub0").Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
        _lab.Client.Ip($"neigh replace {Lab.VipOne} lladdr {mac} dev eth0 nud permanent");
        void Hold(TimeSpan until) => _lab.Balancer.Do(() => plane.HoldAddresses([new ServiceAddressLease(Lab.VipOne, until)]));

        Hold(plane.LeaseClock + TimeSpan.FromSeconds(60));
        _lab.Open().Dispose();
        Hold(TimeSpan.Zero);

        using BpfMap leases = BpfMap.OpenPinned($"{_lab.PinDirectory}/address_leases");
        leases.TryLookUp(GaleAddress.From(Lab.VipOne), out GaleLease lease).Should().BeTrue();
        lease.Flags.Should().Be(copies ? GaleLeaseFlag.Leaving : GaleLeaseFlag.None);
        lease.UntilNs.Should().Be(copies ? lease.UntilNs : 0);
        if (copies)
            _lab.Open().Dispose();
    }
}
