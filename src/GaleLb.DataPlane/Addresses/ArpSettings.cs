using System.Globalization;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Finds ARP settings of this machine that send packets to the wrong place. By default, Linux answers ARP requests on each interface for
/// all addresses, and names any of them as the sender of its own requests. Not thread-safe.
/// </summary>
/// <param name="movesAddresses">Service addresses move between replicas.</param>
internal sealed class ArpSettings(Link publicLink, Link privateLink, bool movesAddresses, string directory = "/proc/sys/net/ipv4/conf")
    : IDisposable
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMinutes(1);

    private readonly bool _hasTwoSides = publicLink.Ifindex != privateLink.Ifindex && !privateLink.IsHeaderless;

    /// <summary>Both interfaces receive the broadcasts of the same neighbours.</summary>
    private bool _isShared = publicLink.Kind == "macvlan" || privateLink.Kind == "macvlan";
    private SegmentProbe? _probe;
    private TimeSpan? _probedAt;

    /// <summary>The replica has other public interfaces, with service addresses of their own.</summary>
    public bool IsOneOfSeveral { get; init; }

    /// <summary>Whether one of the interfaces answers ARP requests for addresses on the loopback interface.</summary>
    public bool AnswersForLoopback => Read("arp_ignore", publicLink) is not (1 or 2) || Read("arp_ignore", privateLink) is not (1 or 2);

    /// <summary>Returns a warning with the command that helps; null if the settings are right. Called repeatedly.</summary>
    /// <param name="isMachineShared">Moving addresses are on no interface, so the kernel never names them.</param>
    public string? Check(TimeSpan now, bool isMachineShared = false)
    {
        bool answersForAll = _hasTwoSides && (Read("arp_ignore", publicLink) == 0 || Read("arp_ignore", privateLink) == 0);
        bool namesAny = Read("arp_announce", publicLink) != 2 || (_hasTwoSides && Read("arp_announce", privateLink) != 2);
        bool mixesInterfaces = _hasTwoSides && (answersForAll || namesAny);
        if (mixesInterfaces && IsShared(now))
        {
            return $"{publicLink.Name} and {privateLink.Name} are on one network segment, and neighbours may send packets to the wrong "
                + "one; to fix it: "
                + "`sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`";
        }

        bool holdsAddresses = movesAddresses && !isMachineShared;
        if (holdsAddresses && IsOneOfSeveral && Read("arp_ignore", publicLink) == 0)
        {
            return $"{publicLink.Name} also answers ARP requests for the service addresses of the other public interfaces; to fix it: "
                + "`sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`";
        }

        return holdsAddresses && Read("arp_announce", publicLink) != 2
            ? "after losing a service address, this replica may still draw packets for it (failover = \"arp\"); to fix it: "
            + "`sysctl -w net.ipv4.conf.all.arp_announce=2`"
            : null;
    }

    public void Dispose() => _probe?.Dispose();

    private bool IsShared(TimeSpan now)
    {
        if (_isShared)
            return true;
        if (_probe is not null)
        {
            _isShared = _probe.HasArrived();
            _probe.Dispose();
            _probe = null;
        }
        else if (_probedAt is null || now - _probedAt >= ProbeInterval)
        {
            _probedAt = now;
            try
            {
                _probe = new SegmentProbe(publicLink, privateLink);
            }
            catch (BpfException)
            {
                // An interface is down. Nothing arrives there either, and the next probe may find out more.
            }
        }

        return _isShared;
    }

    /// <summary>The kernel uses the larger one of the values for all interfaces and for this one.</summary>
    private int Read(string setting, Link link) => Math.Max(ReadFile("all", setting), ReadFile(link.Name, setting));

    private int ReadFile(string name, string setting)
    {
        try
        {
            // File.ReadAllText would allocate 10 KB for one digit, several times per second.
            using SafeFileHandle file = File.OpenHandle(Path.Combine(directory, name, setting));
            Span<byte> text = stackalloc byte[16];
            return int.Parse(text[..RandomAccess.Read(file, text, fileOffset: 0)], CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return 0; // The interface was removed.
        }
    }
}
