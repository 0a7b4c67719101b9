using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Tests.Planning;

public sealed class IpModeTests
{
    [Theory]
    [InlineData(false, "false", "Proxy")]
    [InlineData(true, "false", "VIP")]
    [InlineData(true, "true", "Proxy")]
    public void Plan_ServiceWithL4_GetsVipByTheKeyUnlessItHasAProxyHeader(bool prefersVip, string header, string mode)
    {
        TestCluster cluster = new();
        cluster.Options = cluster.Options with { PrefersVip = prefersVip };
        cluster.Add("web", null, $"proxy-protocol={header}");

        ServicePlan plan = cluster.Plan("web");

        plan.Ingress.Should().Equal(new Ingress("203.0.113.1", mode));
        plan.Services.Should().ContainSingle().Which.Forwarding.Should().Be("l4");
        plan.AwaitsStatus.Should().BeFalse();
    }
}
