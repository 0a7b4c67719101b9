using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform.Credentials;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class NameConstraintTests
{
    [Theory]
    [InlineData("gale-lb", true)]
    [InlineData("0123.gale-lb.invalid", true)]
    [InlineData("bank.example", false)]
    [InlineData("gale-lb.example", false)]
    public void Authority_OfANewKey_VouchesOnlyForOwnNames(string name, bool isValid)
    {
        ClusterKey cluster = new(ClusterKey.Create());
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName(name);
        using ECDsa key = CertificateRequests.NewKey();
        using X509Certificate2 issued = CertificateRequests.ForMachine("a server", key, names.Build(), cluster.Authority)
            .Create(cluster.Authority, DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(500), [1]);

        string[] authorities = [cluster.Authority.ExportCertificatePem(), cluster.FindPublicAuthority()!, cluster.IssuePublicAuthority()];
        foreach (string pem in authorities)
        {
            using X509Certificate2 authority = X509Certificate2.CreateFromPem(pem);
            using X509Chain chain = new();
            chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
            chain.ChainPolicy.CustomTrustStore.Add(authority);
            chain.Build(issued).Should().Be(isValid);
        }
    }
}
