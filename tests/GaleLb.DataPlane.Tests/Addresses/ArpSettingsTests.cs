using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Addresses;

public sealed class ArpSettingsTests : IDisposable
{
    private readonly Lab _lab = new();
    private TimeSpan _now = TimeSpan.FromHours(1);

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData(false, false, null)]
    [InlineData(
        true, false,
        "pub0 and priv0 are on one network segment, *: `sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`")]
    [InlineData(false, true, "after losing a service address, *: `sysctl -w net.ipv4.conf.all.arp_announce=2`")]
    public void Check_KernelsDefaults_AreReportedWhereTheyDoHarmUntilTheCommandHasRun(bool isOneSegment, bool moves, string? expected)
    {
        if (isOneSegment)
            _lab.JoinSegments();
        using ArpSettings settings = Open(moves);

        if (expected is null)
        {
            for (int i = 0; i < 10; i++)
                Check(settings).Should().BeNull();
            return;
        }

        Wait.Until(() => Check(settings) is not null, "a warning");
        string warning = Check(settings)!;
        warning.Should().Match(expected);
        _lab.Balancer.Run("sysctl", ["-q", .. warning[warning.IndexOf("-w", StringComparison.Ordinal)..^1].Split(' ')]);
        Check(settings).Should().BeNull();
    }

    [RootFact]
    public void Check_MovingAddressesOfASharedMachine_NeedNoSetting()
    {
        using ArpSettings settings = Open(moves: true);

        _lab.Balancer.Do(() => settings.Check(_now, isMachineShared: true)).Should().BeNull();
    }

    /// <summary>Each call is a minute later, so that a frame that takes long to arrive is sent again.</summary>
    private string? Check(ArpSettings settings) => _lab.Balancer.Do(() => settings.Check(_now += TimeSpan.FromMinutes(1)));

    private ArpSettings Open(bool moves) => _lab.Balancer.Do(() =>
    {
        using NetlinkSocket netlink = NetlinkSocket.Open();
        NetworkSnapshot network = NetworkSnapshot.Read(netlink);
        return new ArpSettings(network.Find("pub0")!, network.Find("priv0")!, moves);
    });
}
