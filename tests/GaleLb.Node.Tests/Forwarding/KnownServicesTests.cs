using GaleLb.Node.Forwarding;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Forwarding;

public sealed class KnownServicesTests
{
    [Theory]
    [InlineData("one", 4, "web old new")]
    [InlineData("one", 5, "web old")]
    [InlineData("one", 0, "web old")]
    [InlineData("other", 4, "web old")]
    public void Take_AnotherList_KeepsTheFormerServicesOnlyIfItIsOlder(string cluster, ulong index, string names)
    {
        KnownServices known = new();
        known.Take(Config("one", 5, "web", "new"));

        string.Join(' ', known.Take(Config(cluster, index, "web", "old")).Select(service => service.Name)).Should().Be(names);
        known.Take(Config("one", 6, "web")).Should().ContainSingle();
    }

    private static GetConfigResponse Config(string cluster, ulong index, params string[] services) =>
        new() { ClusterId = cluster, StateIndex = index, Services = { services.Select(name => new ServiceConfig { Name = name }) } };
}
