using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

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
        new() { ClusterKeyFile = key, CaFile = ca, ApiTokenFile = tokens, NodeTokenFile = tokens }, Given.State(() => ClusterState.Empty))
        .Read().Select(finding => finding.Message).SingleOrDefault("none").Should().Match(expected);

    [Theory]
    [InlineData(1, "node-1")]
    [InlineData(2)]
    public async Task RegisteredNode_AloneAmongStaticOnes_IsNamed(int registered, params string[] named)
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(registered);
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        AccessFindings findings = new(new() { ClusterKeyFile = "key" }, Given.State(() => api.State));
        findings.Read().Should().BeEmpty();

        (await api.SendAsync("PUT", "nodes/static", """{"address":"10.98.2.50"}""")).Being(200);

        findings.Read().Select(finding => finding.Node).Should().Equal(named);
    }
}
