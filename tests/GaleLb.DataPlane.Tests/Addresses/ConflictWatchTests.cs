using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>Asks the kernel of a neighbour, which announces nothing. The test gives the time.</summary>
public sealed class ConflictWatchTests : IDisposable
{
    private readonly Lab _lab = new();

    public void Dispose() => _lab.Dispose();

    [RootTheory]
    [InlineData("10.71.0.50", "10.71.0.51", "10.71.0.52", "")]
    [InlineData("fd71::50", "fd71::51", "fd71::52", " nodad")]
    public void Run_NeighbourHasTheAddress_NamesItUnlessItAnswersForAll(string shared, string alone, string proxied, string flags)
    {
        string own = shared.Replace("50", "1", StringComparison.Ordinal);
        string mac = _lab.Client.Run("ip", "-brief", "link", "show", "eth0").Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
        _lab.Client.Ip($"address add {shared} dev eth0{flags}");
        using ConflictWatch watch = _lab.Balancer.Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            NetworkSnapshot network = NetworkSnapshot.Read(netlink);
            return new ConflictWatch(network.Find("pub0")!, network);
        });
        TimeSpan now = TimeSpan.Zero;
        foreach (string address in (string[])[shared, alone, proxied])
            watch.History.Hold(IPAddress.Parse(address), TimeSpan.MaxValue, now);
        bool Finds(int conflicts)
        {
            watch.Run(now += TimeSpan.FromSeconds(2));
            return watch.Conflicts.Length == conflicts;
        }

        Wait.Until(() => Finds(1), "the neighbour has answered twice");
        watch.Conflicts.Should().Equal(new AddressConflict(IPAddress.Parse(shared), mac, "pub0"));

        _lab.Client.Ip($"address add {proxied} dev eth0{flags}");
        Wait.Until(() => Finds(2), "it has answered for the other address");
        _lab.Client.Ip($"address add {own} dev eth0{flags}");
        Wait.Until(() => Finds(0), "it counts as a proxy");
    }
}
