using System.Text.Json.Nodes;
using GaleLb.Cli.Report;

namespace GaleLb.Cli.Tests;

/// <summary>Tests which parts of a report are removed, and which stay.</summary>
public sealed class ReportSecretsTests
{
    [Theory]
    [InlineData("""{"type":"http","port":81,"path":"/up","send":null}""", """{"type":"http","port":81,"path":"/up","send":null}""")]
    [InlineData("""{"path":"/up?a?b","user":"me"}""", """{"path":"/up?(removed)","user":"(removed)"}""")]
    [InlineData("""{"path":["/up?a"]}""", """{"path":"(removed)"}""")]
    public void Remove_CheckOfAService_KeepsOnlyHarmlessFields(string check, string kept) =>
        Cleaned($$"""{"protocol":"tcp","check":{{check}}}""")["check"]!.ToJsonString().Should().Be(kept);

    [Theory]
    [InlineData("""{"send":"sesame\r\n"}""", "saw sesame", "saw (removed)")]
    [InlineData("""{"steps":[{"send":"sesame","expect":null}]}""", "saw sesame", "saw (removed)")]
    [InlineData("""{"headers":{"X-Key":"sesame"}}""", "saw sesame", "saw (removed)")]
    [InlineData("""{"steps":[{"send":"LOGIN me"},{"send":"LOGIN me sesame"}]}""", "saw LOGIN me sesame", "saw (removed)")]
    [InlineData("""{"send":"ready"}""", "not ready", "not ready")]
    [InlineData("""{"user":"monitor"}""", "monitor-1 is down", "monitor-1 is down")]
    public void Remove_MessageQuotesACheck_LosesLongTextsThatTheCheckSends(string check, string message, string kept) =>
        ((string?)Cleaned($$"""{"protocol":"tcp","check":{{check}},"warning":"{{message}}"}""")["warning"]).Should().Be(kept);

    [Theory]
    [InlineData("""{"check":{"outcome":"passed"}}""", null)]
    [InlineData("""{"key":"services.db.port","here":"80"}""", null)]
    [InlineData(
        """{"key":"services.db.check","compared_with":"here","here":"a","cluster":null}""",
        """{"key":"services.db.check","compared_with":"here","here":"(removed)","cluster":null}""")]
    [InlineData(
        """{"kind":"service_changed","subject":"db","cause":"a"}""", """{"kind":"service_changed","subject":"db","cause":"(removed)"}""")]
    public void Remove_OtherDocument_LosesOnlyDescriptionsOfChecks(string document, string? kept) =>
        Cleaned(document).ToJsonString().Should().Be(kept ?? document);

    private static JsonObject Cleaned(string json)
    {
        JsonObject report = JsonNode.Parse(json)!.AsObject();
        ReportSecrets.Remove(report);
        return report;
    }
}
