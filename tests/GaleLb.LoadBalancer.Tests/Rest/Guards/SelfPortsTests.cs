using GaleLb.LoadBalancer.Tests.Support;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

/// <summary>Services without addresses, and services of other owners that name a replica's own address.</summary>
public sealed class SelfPortsTests
{
    [Theory]
    [InlineData("plain", Public, "8080", "tcp", true)]
    [InlineData("plain", "fd00::2", "8080", "tcp", true)]
    [InlineData("plain", Public, "\"8000-8100\"", "tcp", true)]
    [InlineData("operator", Public, "8080", "tcp", true)]
    [InlineData("plain", Public, "8081", "tcp", false)]
    [InlineData("plain", Public, "8080", "udp", false)]
    [InlineData("plain", "10.98.1.50", "8080", "tcp", false)]
    public async Task Group_AtThePortOfTheOperator_CannotNameAReplicasAddress(
        string token, string address, string port, string protocol, bool isRefused)
    {
        await using TenantCluster cluster = await StartAsync();

        string[] rejected = await cluster.PutAsync(
            token, $$"""{"services":[{"name":"shop","addresses":["{{address}}"],"port":{{port}},"protocol":"{{protocol}}"}]}""");

        rejected.Select(text => text.Split(" at ")[0])
            .Should().Equal(isRefused ? ["services.shop.port: service 'default' of another owner is already"] : []);
        cluster.State.Services.ContainsKey("shop").Should().Be(!isRefused);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Group_ThatCameFirst_KeepsItsPortAgainstAllOthers(bool namesAddress)
    {
        await using TenantCluster cluster = await StartAsync();
        const string named = $"addresses = ['{Public}']";
        string first = Service("shop", 81, namesAddress ? named : ""), keys = namesAddress ? "" : named;
        string json = $$"""{"name":"late","port":81,"addresses":[{{(namesAddress ? "" : $"\"{Public}\"")}}]}""";
        (await cluster.PutAsync("plain", first)).Should().BeEmpty();

        (await cluster.PutAsync("blog", Service("late", 81, keys), "blog")).Should().ContainSingle().Which.Should().Contain("'shop'");
        (await cluster.SendAsync("operator", "POST", "services", json)).Being(409)["detail"].Should().Contain($"{Public}:81");
        (await cluster.SendAsync("operator", "PUT", "config", Service("late", 81, keys))).Being(409)["field"]
            .Should().Be("services.late.port");
        (await cluster.SendAsync("operator", "PUT", "config/staged", SampleOptions.Text(services: Service("late", 81, keys))))
            .Being(409)["field"].Should().Be("services.late.port");
        (await cluster.PutAsync("plain", first + Service("own", 81, keys))).Should().BeEmpty();
    }

    [Fact]
    public async Task Service_ThatSharesAPortAlready_CanChangeItsOtherKeys()
    {
        await using TenantCluster cluster = await StartAsync();
        (await cluster.PutAsync("plain", Service("shop", 8080, "addresses = ['10.98.1.4']"))).Should().BeEmpty();
        cluster.Introduce("10.98.2.4:9090", "10.98.1.4");

        (await cluster.SendAsync("operator", "PUT", "services/default", """{"port":8080,"target_port":80}""")).Being(200);
        (await cluster.PutAsync("plain", Service("shop", 8080, $"addresses = ['10.98.1.4', '{Public}']"))).Should().ContainSingle();
    }

    [Fact]
    public async Task Group_AtAnotherAddressThanAServiceThatNamesAReplica_CanHaveTheSamePort()
    {
        await using TenantCluster cluster = await StartAsync();
        (await cluster.PutAsync("plain", Service("shop", 81, $"addresses = ['{Public}']"))).Should().BeEmpty();

        (await cluster.PutAsync("blog", Service("blog", 81, "addresses = ['10.98.1.50']"), "blog")).Should().BeEmpty();
    }

    [Fact]
    public async Task Service_AtAReplicasAddress_CannotMoveToThePortOfTheOperator()
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("plain", Service("shop", 81, $"addresses = ['{Public}']"));

        (await cluster.PutAsync("plain", Service("shop", 8080, $"addresses = ['{Public}']")))
            .Should().ContainSingle().Which.Should().Contain("'default' of another owner");

        cluster.State.Services["shop"].Definition.Port.Should().Be(81);
    }
}
