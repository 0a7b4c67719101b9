using GaleLb.LoadBalancer.Findings.Configuration;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class AccessFindingsTests
{
    [Theory]
    [InlineData(null, null, null, "every account*, and every machine*")]
    [InlineData(null, null, "tokens", "every account*the cluster")]
    [InlineData(null, "ca", null, "none")]
    [InlineData(null, "ca", "tokens", "none")]
    [InlineData("key", null, null, "none")]
    public void Note_SaysWhoCanChangeTheCluster(string? key, string? ca, string? tokens, string expected) => new AccessFindings(
        new() { ClusterKeyFile = key, CaFile = ca, ApiTokenFile = tokens, NodeTokenFile = tokens })
        .Read().Select(finding => finding.Message).SingleOrDefault("none").Should().Match(expected);
}
