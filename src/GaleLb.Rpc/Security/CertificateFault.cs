using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Rpc.Security;

/// <summary>Describes why a certificate chain was rejected.</summary>
internal static class CertificateFault
{
    private const X509ChainStatusFlags Unknown =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid;

    private const int SubjectMax = 100;

    /// <summary>Says that the certificate of the other side of a connection is rejected, and why.</summary>
    public static string Rejection(X509Certificate certificate, string fault)
    {
        string subject = certificate.Subject.Length <= SubjectMax ? certificate.Subject : certificate.Subject[..SubjectMax] + "…";
        return $"its certificate {subject} is not accepted: {fault}";
    }

    /// <param name="chain">The rejected chain, already built.</param>
    /// <param name="leaf">The certificate that the chain was built for.</param>
    /// <param name="now">The time for which validity was checked.</param>
    /// <param name="roots">The path of the file with the trusted authorities.</param>
    public static string Describe(X509Chain chain, X509Certificate2 leaf, DateTimeOffset now, string roots)
    {
        DateTime local = now.LocalDateTime;
        X509ChainStatusFlags all = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (sum, status) => sum | status.Status);
        List<string> reasons = [];
        foreach (X509Certificate2 certificate in chain.ChainElements.Select(element => element.Certificate))
        {
            string subject = certificate.Equals(leaf) ? "it" : certificate.Subject;
            if (local > certificate.NotAfter)
                reasons.Add($"{subject} expired at {CertificateHealth.Time(certificate.NotAfter)}");
            else if (local < certificate.NotBefore)
                reasons.Add($"{subject} is not valid before {CertificateHealth.Time(certificate.NotBefore)} (is a clock wrong?)");
        }
        if ((all & Unknown) != X509ChainStatusFlags.NoError)
            reasons.Add($"{chain.ChainElements[^1].Certificate.Issuer}, who issued it, is no authority of {roots}");
        if (all.HasFlag(X509ChainStatusFlags.NotValidForUsage))
            reasons.Add("its extended key usage does not allow this use");
        return reasons.Count > 0
            ? string.Join("; ", reasons)
            : string.Join("; ", chain.ChainStatus.Select(status => status.StatusInformation.Trim()));
    }
}
