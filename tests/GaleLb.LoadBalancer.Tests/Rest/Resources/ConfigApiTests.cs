using System.Globalization;
using System.Text;
using System.Text.Json;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class ConfigApiTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Get_NothingStaged_ShowsTheLogsSettingsAndWhoseFileSaysSo()
    {
        ApiAnswer answer = (await _api.GetAsync("config")).Being(200);

        answer.Json.GetProperty("settings").GetProperty("node_health.checks_timeout").GetString().Should().Be("5000");
        answer.Json.GetProperty("staged").ValueKind.Should().Be(JsonValueKind.Null);
        JsonElement group = answer.Json.GetProperty("replicas").EnumerateArray().Single();
        group.GetProperty("is").GetString().Should().Be("baseline");
        group.GetProperty("replicas").EnumerateArray().Select(r => r.GetString()).Should().Equal(SoleReplica.Address);
        answer.ETag.Should().Be("\"1\"");
    }

    [Fact]
    public async Task Put_AFile_IsStagedAndChangesNothingYet()
    {
        ApiAnswer staged = (await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(checksTimeout: "7s"))).Being(200);

        ApiAnswer answer = await _api.GetAsync("config");
        answer.Json.GetProperty("settings").GetProperty("node_health.checks_timeout").GetString().Should().Be("5000");
        Text(answer.Json.GetProperty("staged"), "index").Should().Be(staged["index"]);
        JsonElement difference = answer.Json.GetProperty("staged").GetProperty("differences").EnumerateArray().Single();
        (Text(difference, "key"), Text(difference, "baseline"), Text(difference, "staged"))
            .Should().Be(("node_health.checks_timeout", "5000", "7000"));
        _api.State.NodeHealth.ChecksTimeoutMs.Should().Be(5000);
    }

    [Fact]
    public async Task Delete_WhatIsStaged_IsWithdrawnOnce()
    {
        await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(checksTimeout: "7s"));

        (await _api.SendAsync("DELETE", "config/staged")).Being(200);

        _api.State.Staged.Should().BeNull();
        (await _api.SendAsync("DELETE", "config/staged")).Being(404);
    }

    [Fact]
    public async Task Put_ABadFile_IsRefusedByKeyAndPlaceAndChangesNothing()
    {
        ApiAnswer answer = await _api.SendAsync(
            "PUT", "config/staged",
            SampleOptions.Text().Replace("checks_timeout = \"5s\"", "checks_timeout = 5", StringComparison.Ordinal));

        answer.Being(422)["field"].Should().Be("node_health.checks_timeout");
        answer["detail"].Should().StartWith("body:7:");
        _api.State.Staged.Should().BeNull();
    }

    [Fact]
    public async Task Put_ChangedMeanwhile_IsRefused()
    {
        (await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(checksTimeout: "7s"), ifMatch: "\"1\"")).Being(200);

        (await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(checksTimeout: "9s"), ifMatch: "\"1\"")).Being(412);

        _api.State.Staged!.Settings.NodeHealth.ChecksTimeoutMs.Should().Be(7000);
    }

    [Fact]
    public async Task Put_AsADryRun_StagesNothing()
    {
        (await _api.SendAsync("PUT", "config/staged?dry_run=true", SampleOptions.Text(checksTimeout: "7s"))).Being(200)["outcome"]
            .Should().Be("would_commit");

        _api.State.Staged.Should().BeNull();
    }

    /// <summary>
    /// A file that can bootstrap a cluster can also be staged, even with the maximum number of services and the maximum size.
    /// </summary>
    [Fact]
    public async Task Put_TheLargestFile_IsStaged()
    {
        StringBuilder file = new(SampleOptions.Text() + "\n");
        for (int i = 0; i < ForwardingTable.ServicesMax; i++)
        {
            file.Append(
                CultureInfo.InvariantCulture,
                $"[[services]]\nname = \"{i:d3}{new string('x', NameRules.ShortNameMax - 3)}\"\nport = {10_000 + i}\n");
        }

        while (file.Length < ConfigurationFile.BytesMax - 100)
            file.Append('#', 99).Append('\n');
        file.Append('#', ConfigurationFile.BytesMax - file.Length);

        (await _api.SendAsync("PUT", "config/staged", file.ToString())).Being(200);

        _api.State.Staged!.Settings.Services.Should().HaveCount(ForwardingTable.ServicesMax);
        (await _api.SendAsync("PUT", "config/staged", file.Append('#').ToString())).Being(413)["detail"]
            .Should().Contain($"{ConfigurationFile.BytesMax}");
    }

    [Fact]
    public async Task Put_MoreServicesThanFit_IsRefusedWithoutAnEntry()
    {
        StringBuilder file = new(SampleOptions.Text() + "\n");
        for (int i = 0; i <= ForwardingTable.ServicesMax; i++)
            file.Append(CultureInfo.InvariantCulture, $"[[services]]\nname = \"s{i}\"\nport = {10_000 + i}\n");
        LogIndex before = _api.State.AppliedIndex;

        (await _api.SendAsync("PUT", "config/staged", file.ToString())).Being(422)["detail"]
            .Should().Contain($"{ForwardingTable.ServicesMax}");

        _api.State.AppliedIndex.Should().Be(before);
    }

    /// <summary>Without the service, the staged settings would equal no file.</summary>
    [Fact]
    public async Task Put_AServiceThatTheFloorCannotStore_IsRefused() =>
        (await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(services: "[[services]]\nname = 'web'\nport = [80, 443]")))
        .Being(409)["field"].Should().Be("services.web");

    [Fact]
    public async Task Get_DuringARollout_SaysWhichFileEachReplicaHas()
    {
        (await _api.SendAsync("PUT", "config/staged", SampleOptions.Text(checksTimeout: "7s"))).Being(200);
        string? staged = Text((await _api.GetAsync("config")).Json.GetProperty("staged"), "digest");

        _api.Meet(new() { Address = "10.98.2.2:9090", ConfigDigest = staged });
        _api.Meet(new() { Address = "10.98.2.3:9090", ConfigDigest = "edited" });

        (await _api.GetAsync("config")).Column("replicas", "is").Should().BeEquivalentTo("baseline", "staged", "other");
    }

    [Fact]
    public async Task Export_BeforeTheBootstrap_IsNoEmptyFile()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(new ReplicaSetup(IsBootstrapped: false));

        (await api.GetAsync("config/export")).Being(503);
    }

    private static string? Text(JsonElement element, string name) =>
        element.GetProperty(name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : element.GetProperty(name).GetRawText();
}
