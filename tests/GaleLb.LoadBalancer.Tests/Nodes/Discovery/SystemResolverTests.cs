using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>The C library converts addresses without a file or a name server. The end-to-end tests have names.</summary>
public sealed class SystemResolverTests
{
    [Theory]
    [InlineData("10.98.2.11", SourceFamily.IPv4, "10.98.2.11")]
    [InlineData("fd00::11", SourceFamily.IPv6, "fd00::11")]
    [InlineData("::ffff:127.0.1.1", SourceFamily.Both, "127.0.1.1")]
    public void Resolve_Address_ReturnsItOnce(string name, SourceFamily family, string address) =>
        new SystemResolver().Resolve(name, family).Addresses.Should().Equal(address);

    [Theory]
    [InlineData("10.98.2.11", SourceFamily.IPv6)]
    [InlineData("fd00::11", SourceFamily.IPv4)]
    public void Resolve_OtherFamily_Fails(string name, SourceFamily family) =>
        new SystemResolver().Resolve(name, family).Failure.Should().NotBeEmpty();
}
