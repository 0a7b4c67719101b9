using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class SynCookiesRequestTests
{
    private const string Off = ",\"syn_cookies\":false";

    [Fact]
    public async Task Put_SynCookies_StaysUntilTheServiceIsReplaced()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        HasCookies(api).Should().BeTrue();

        (await PutAsync(api, Off)).Being(200);
        (await PutAsync(api, ",\"hash\":\"source\"")).Being(200);
        (await api.GetAsync("services/default")).Json.GetProperty("syn_cookies").GetBoolean().Should().BeFalse();
        HasCookies(api).Should().BeFalse();

        (await api.SendAsync("PUT", "services/default", """{"port":8080}""")).Being(200);
        HasCookies(api).Should().BeTrue();
    }

    private static Task<ApiAnswer> PutAsync(ApiHarness api, string keys) => api.SendAsync(
        "PUT", "services/default", $$"""{"port":8080{{keys}}}""", ifMatch: $"\"{api.State.FindService("default")!.LastChange.Value}\"");

    private static bool HasCookies(ApiHarness api)
    {
        api.Tables.Reconcile();
        return api.Tables.View.Table.Services.Single().SynCookies;
    }
}
