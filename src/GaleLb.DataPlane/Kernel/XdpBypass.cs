using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Leaves all packets to the program in TC if a card keeps refusing what native XDP sends. A flag does that, because detaching XDP would
/// reset the link. It stays set until this process ends.
/// </summary>
/// <param name="errors">Null if the kernel does not count them.</param>
internal sealed class XdpBypass(KernelSetup setup, Attachments attachments, RedirectErrors? errors, LinkWriter linkWriter)
{
    private volatile string? _reason;
    private RefusalStreak? _streak;

    public bool IsOn => _reason is not null;

    /// <summary>The mode that forwards now.</summary>
    public ModeChoice Choice => _reason is { } reason ? setup.Choice with { Mode = XdpMode.Tc, Reason = reason } : setup.Choice;

    public string? Warning => _reason is { } reason
        ? $"{reason}, so this replica has gone over to TC; see whether the card has a queue for each CPU, or set xdp_mode = \"tc\""
        : null;

    /// <summary>Goes over at once if the kernel reports that a driver lacks a feature. <see cref="Check"/> runs only later.</summary>
    public void Start()
    {
        if (attachments.FindObstacle() is { } obstacle)
            TurnOn(obstacle);
    }

    /// <summary>Looks for refusals since the last call. The caller holds the main lock.</summary>
    public void Check(TimeSpan now)
    {
        if (IsOn || setup.Choice.Mode != XdpMode.Native)
            return;
        int? refuser = errors?.TakeRefuser();
        // An interface without a link refuses frames too, and TC could not send them either.
        if (linkWriter.Network.Find(refuser ?? setup.Links.Private.Ifindex) is not { HasCarrier: true } card)
        {
            _streak = null;
            return;
        }

        if ((refuser is null ? attachments.FindObstacle() : RefusalOf(card)) is not { } refusal)
            return;
        _streak = RefusalStreak.Continue(_streak, now);
        if (_streak.Value.IsLasting)
            TurnOn(refusal);
    }

    private static string RefusalOf(Link card) => $"{card.Name} keeps refusing frames that XDP sends";

    private void TurnOn(string reason)
    {
        setup.Maps.SetFlag(GaleConfigFlag.XdpBypassed, on: true);
        _reason = reason;
    }
}
