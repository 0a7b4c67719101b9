using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// When an address is announced: several times after it arrived, because frames get lost, and then every ten seconds. A crashed replica has
/// the address for some more seconds and may name it as the sender of neighbour solicitations, so it is announced once more after that.
/// Pure.
/// </summary>
internal sealed class AnnouncementSchedule
{
    private static readonly TimeSpan[] First =
    [
        TimeSpan.Zero, TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(550), TimeSpan.FromMilliseconds(1050),
        InterfaceAddress.MovingLifetime + TimeSpan.FromSeconds(1),
    ];

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Another machine that claims the address as well must not make this one answer each of its frames.</summary>
    private static readonly TimeSpan ClaimInterval = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _begun;
    private int _sent;
    private TimeSpan _last = TimeSpan.MinValue;
    private bool _isUnanswered;

    public AnnouncementSchedule(TimeSpan now) => _begun = now;

    /// <summary>Whether to announce the address now. The caller does so if the result is true.</summary>
    /// <param name="isClaimed">Another machine has announced the address since the last call.</param>
    public bool IsDue(TimeSpan now, bool isClaimed)
    {
        _isUnanswered |= isClaimed;
        TimeSpan next = _sent < First.Length ? _begun + First[_sent] : _last + Interval;
        if (now < next && !(_isUnanswered && now >= _last + ClaimInterval))
            return false;
        _isUnanswered = false;
        _sent++;
        _last = now;
        return true;
    }
}
