using System.Text.Json.Nodes;

namespace GaleLb.Cli.Tests;

/// <summary>Tests how <c>galectl services set</c> combines its options with the present service.</summary>
public sealed class ServicesSetTests
{
    [Theory]
    [InlineData("", "--port 443,80", "443,80", null)]
    [InlineData(""","ports":[80,443]""", "--hash source", "80,443", 80)]
    [InlineData(""","ports":[80,443]""", "--port 80", "80-80", null)]
    [InlineData(""","ports":[80,443]""", "--port 80-90", "80-90", null)]
    public async Task Set_FromOrToAList_SendsAllPortsAsAText(string ports, string options, string sent, int? target)
    {
        JsonNode request = await SentAsync($$"""{"port":80,"last_port":80,"target_port":80,"forwarding":"l4"{{ports}}}""", options);

        ((string?)request["port"], (int?)request["target_port"]).Should().Be((sent, target));
    }

    [Theory]
    [InlineData("""{"port":80,"last_port":80,"target_port":80,"forwarding":"l4"}""", "81", 80)]
    [InlineData("""{"port":80,"last_port":80,"target_port":80,"forwarding":"l4"}""", "81-82", null)]
    [InlineData("""{"port":80,"last_port":80,"target_port":80,"forwarding":"l2"}""", "81", null)]
    [InlineData("""{"port":80,"last_port":80,"target_port":90,"forwarding":"l4","target_port_set":true}""", "81-82", 90)]
    public async Task Set_Port_ResetsOnlyATargetPortThatMustFollowIt(string service, string port, int? target) =>
        ((int?)(await SentAsync(service, $"--port {port}"))["target_port"]).Should().Be(target);

    [Theory]
    [InlineData("""{"last_port":80,"target_port_set":true}""", "--hash source", "target_port_set", "true")]
    [InlineData("""{"proxy_protocol":true}""", "--hash source", "proxy_protocol", "true")]
    [InlineData("""{"proxy_protocol":true}""", "--proxy-protocol off", "proxy_protocol", "false")]
    [InlineData("{}", "--syn-cookies off", "syn_cookies", "false")]
    [InlineData("""{"syn_cookies":false}""", "--syn-cookies on", "syn_cookies", "true")]
    [InlineData("""{"scheduler":"maglev"}""", "--scheduler first", "scheduler", "\"first\"")]
    [InlineData("""{"protocol":"tcp"}""", "--protocol udp", "protocol", "\"udp\"")]
    [InlineData("""{"forwarding":"l4"}""", "--forwarding l2", "forwarding", "\"l2\"")]
    [InlineData("""{"backup_nodes":["a"]}""", "--backup-node none", "backup_nodes", "[]")]
    public async Task Set_Field_IsKeptUnlessItsOptionIsGiven(string service, string options, string field, string sent) =>
        (await SentAsync(service, options))[field]!.ToJsonString().Should().Be(sent);

    [Theory]
    [InlineData("connections=none", """{"per_second":2,"except":["10.0.0.0/8"]}""")]
    [InlineData("per_second=none", """{"connections":1,"except":["10.0.0.0/8"]}""")]
    [InlineData("per_second=9", """{"connections":1,"per_second":9,"except":["10.0.0.0/8"]}""")]
    [InlineData("except=none", """{"connections":1,"per_second":2,"except":[]}""")]
    [InlineData("except=fd00::/8", """{"connections":1,"per_second":2,"except":["fd00::/8"]}""")]
    public async Task Set_OneClientLimit_KeepsTheOthers(string limit, string sent)
    {
        const string service = """{"policy":{"client_limits":{"connections":1,"per_second":2,"except":["10.0.0.0/8"]}}}""";

        (await SentAsync(service, $"--client-limit {limit}"))["client_limits"]!.ToJsonString().Should().Be(sent);
    }

    private static async Task<JsonNode> SentAsync(string service, string options)
    {
        JsonNode present = JsonNode.Parse(service)!;
        present["name"] = "web";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/services", $$"""{"services":[{{present}}]}""").Answer("PUT /api/v1/services/web", "{}");

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, "services", "set", "web", .. options.Split(' ')]);

        run.ExitCode.Should().Be(0, run.Error);
        return JsonNode.Parse(replica.Received[^1].Body)!;
    }
}
