using System.Globalization;
using GaleLb.State.Addresses;
using GaleLb.State.Services;

namespace GaleLb.Import.Keepalived;

/// <summary>Converts the times after which keepalived moves an address.</summary>
internal static class KeepalivedTimes
{
    private const int UsualAdverts = 3, AdvertsMax = 100, UsualVersion = 2;

    /// <summary>
    /// A backup with the usual priority also waits for this share of a second in VRRP version 2 (RFC 3768, section 6.1), and of an interval
    /// in version 3 (RFC 5798, section 6.1).
    /// </summary>
    private const double Skew = 0.6;

    /// <summary>Returns the failover_time for the longest silence that an instance tolerates. There must be an instance.</summary>
    public static string ReadFailoverTime(Statement root, ImportedSetup setup)
    {
        var defaults = root.All("global_defs").SelectMany(all => all.All("vrrp_down_timer_adverts"));
        int adverts = defaults.Max(line => ReadAdverts(line, setup)) ?? UsualAdverts;
        int version = root.All("global_defs").SelectMany(all => all.All("vrrp_version")).Max(line => ReadVersion(line, setup))
            ?? UsualVersion;
        (double silence, SourceLine at) = root.All("vrrp_instance")
            .Select(one => ReadSilence(one, adverts, VersionOf(one), setup)).MaxBy(one => one.Ms);
        string time = Format(Math.Clamp(silence, FailoverTime.Default.Wait.TotalMilliseconds, FailoverTime.Longest.Wait.TotalMilliseconds));
        string text = $"advert_int: keepalived waited {Format(silence)} for a silent machine; "
            + $"failover_time = \"{time}\" applies to all addresses";
        if (silence > FailoverTime.Longest.Milliseconds)
            text += ", and is the longest possible";
        else if (silence < FailoverTime.Default.Milliseconds)
            text += "; a shorter one needs machines that never stall";
        setup.Note(at, text);
        return time;

        int VersionOf(Statement instance) => UsesIPv6(instance) ? 3 : ReadVersion(instance.Find("version"), setup) ?? version;
    }

    /// <param name="check">Null if the section has none, or if its rise may not count.</param>
    public static void NotePreemptDelay(Statement line, ServiceCheck? check, ImportedSetup setup)
    {
        TimeSpan? delay = ImportText.Seconds(line.Words.ElementAtOrDefault(1));
        if (delay == TimeSpan.Zero)
            return;
        string advice = "set failback = false, and move it back with galectl addresses move";
        if (delay is { } time && check is { IntervalMs: var interval, Rise: var present })
        {
            long rise = present + (long)Math.Ceiling(time.TotalMilliseconds / interval);
            if (rise <= ServiceCheck.CountMax)
            {
                advice += $". Or set rise = {rise} in check, but then a brief failure of the only working server "
                    + $"can cost {Format(rise * interval)} of outage";
            }
        }

        setup.Note(line.At, $"preempt_delay: the address returns without this delay; {advice}");
    }

    private static (double Ms, SourceLine At) ReadSilence(Statement instance, int usualAdverts, int version, ImportedSetup setup)
    {
        Statement? line = instance.Find("advert_int");
        TimeSpan interval = TimeSpan.FromSeconds(1);
        if (ImportText.Seconds(instance.Value("advert_int")) is { Ticks: > 0 } given)
            interval = given;
        else if (line is not null)
            setup.Note(line.At, "advert_int: expected seconds above 0, so the default of 1 applies");
        int adverts = ReadAdverts(instance.Find("down_timer_adverts"), setup) ?? usualAdverts;
        SourceLine at = (line ?? instance).At;
        if (version == 3)
            return (Math.Round(interval.TotalMilliseconds * (adverts + Skew)), at);
        double seconds = Math.Max(1, Math.Round(interval.TotalSeconds, MidpointRounding.AwayFromZero));
        if (seconds != interval.TotalSeconds)
            setup.Note(at, $"advert_int: VRRP version 2 has only whole seconds, so keepalived used {Format(seconds * 1000)}");
        return (Math.Round(((seconds * adverts) + Skew) * 1000), at);
    }

    /// <summary>The addresses in virtual_ipaddress_excluded do not count, because they may have the other IP version.</summary>
    private static bool UsesIPv6(Statement instance) => instance.Find("native_ipv6") is not null
        || instance.Entries("virtual_ipaddress").FirstOrDefault()?.Keyword.Contains(':', StringComparison.Ordinal) == true;

    /// <summary>Returns null for a wrong value too, which keepalived reports and skips.</summary>
    private static int? ReadVersion(Statement? line, ImportedSetup setup)
    {
        if (line is null)
            return null;
        int? version = ImportText.Number(line.Words.ElementAtOrDefault(1));
        if (version is 2 or 3)
            return version;
        setup.Note(line.At, $"{line.Keyword}: expected 2 or 3, so the default applies");
        return null;
    }

    /// <summary>Returns null for a wrong value too, which keepalived reports and skips.</summary>
    private static int? ReadAdverts(Statement? line, ImportedSetup setup)
    {
        if (line is null)
            return null;
        int? count = ImportText.Number(line.Words.ElementAtOrDefault(1));
        if (count is > 0 and <= AdvertsMax)
            return count;
        setup.Note(line.At, $"{line.Keyword}: expected a number from 1 to {AdvertsMax}, so the default applies");
        return null;
    }

    public static string Format(double milliseconds) => string.Create(CultureInfo.InvariantCulture, $"{milliseconds / 1000:0.###}s");
}
