using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Rpc.Security;

/// <summary>When this process's certificate expires, and whether others accept it.</summary>
/// <param name="Expiry">The earliest expiry of any certificate in the chain.</param>
/// <param name="IsAccepted">Whether other processes accept the certificate.</param>
/// <param name="Warnings">Why others reject the certificate or soon will, and which files have unsafe permissions.</param>
public sealed record CertificateHealth(DateTimeOffset Expiry, bool IsAccepted, ImmutableArray<string> Warnings)
{
    /// <summary>Warnings begin this long before the expiry, or in the last quarter of a shorter validity period.</summary>
    private static readonly TimeSpan Notice = TimeSpan.FromDays(14);

    /// <summary>So many of the first warnings are about the certificate, and not about its files.</summary>
    public int Faults { get; init; }

    /// <param name="identity">The identity with the certificate to check.</param>
    /// <param name="now">The time for which validity is checked.</param>
    /// <param name="address">The address at which other processes connect to this one; null if none do.</param>
    public static CertificateHealth Of(TlsIdentity identity, DateTimeOffset now, IPAddress? address)
    {
        X509Certificate2 own = identity.Certificate;
        string who = address is null ? "replicas reject it" : "nodes, replicas and clients reject it";
        (string? fault, X509Certificate2 first) = identity.CheckOwn(now, isCalled: address is not null);
        DateTimeOffset expiry = new(first.NotAfter);
        List<string> warnings = [];
        if (fault is not null)
            warnings.Add($"certificate {own.Subject}: {who}: {fault}");
        if (address is not null && !own.MatchesHostname(address.ToString(), allowWildcards: false, allowCommonName: false))
        {
            warnings.Add(
                $"certificate {own.Subject} does not name {address}: whoever calls this replica there rejects it; issue one for that "
                + "address");
        }

        bool accepted = warnings.Count == 0;
        TimeSpan left = expiry - now, quarter = (first.NotAfter - first.NotBefore) / 4;
        if (accepted && left < (quarter < Notice ? quarter : Notice))
        {
            warnings.Add(
                $"certificate {first.Subject} expires at {Time(first.NotAfter)}, in "
                + $"{(left.Days > 0 ? $"{left.Days} days" : "less than a day")}: renew it, or {who} from then on");
        }

        return new CertificateHealth(expiry, accepted, [.. warnings, .. identity.Exposures()]) { Faults = warnings.Count };
    }

    /// <summary>Formats a time for messages about certificates.</summary>
    internal static string Time(DateTime time) => time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
