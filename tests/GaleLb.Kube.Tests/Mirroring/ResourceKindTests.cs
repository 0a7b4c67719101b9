using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Mirroring;

public sealed class ResourceKindTests
{
    [Theory]
    [InlineData("NodePort", "metallb.io/loadBalancerIPs", true)]
    [InlineData("NodePort", "metallb.universe.tf/loadBalancerIPs", true)]
    [InlineData("NodePort", "addresses", false)]
    [InlineData("ClusterIP", "metallb.io/loadBalancerIPs", false)]
    public void Matters_ServiceOfAnotherType_OnlyDuringAMove(string type, string key, bool expected) =>
        ResourceKinds.Services.Matters(new TestCluster().Add("web", spec => spec.Type = type, $"{key}=203.0.113.1")).Should().Be(expected);
}
