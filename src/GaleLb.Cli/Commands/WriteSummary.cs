using System.Text.Json;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary>Says in words what a write request has done.</summary>
internal static class WriteSummary
{
    /// <summary>Returns a text such as "added service db, port 5432"; null if the answer of the replica says it.</summary>
    public static string? Of(ApiRequest request)
    {
        string[] path = [.. request.Path.Split('?')[0].Split('/').Select(Uri.UnescapeDataString)];
        using JsonDocument? body = request is { Body: { } json, ContentType: "application/json" } ? JsonDocument.Parse(json) : null;
        return (request.Method.Method, path) switch
        {
            ("POST", ["services"]) => $"added service {Field("name")}{Fields("addresses", "port")}",
            ("PUT", ["services", var name]) => $"changed service {name}",
            ("DELETE", ["services", var name]) => $"removed service {name}",
            ("PUT", ["nodes", var name]) => $"defined node {name}{Fields("address", "port")}",
            ("DELETE", ["nodes", var name]) => $"removed node {name}",
            ("POST", ["nodes", var name, "drain"]) => $"node {name} gets no new connections",
            ("POST", ["nodes", var name, "undrain"]) => $"ended the drain of node {name}",
            ("POST", ["drain"]) => $"nodes {Field("nodes")} get no new connections",
            ("POST", ["undrain"]) => $"ended the drains of nodes {Field("nodes")}",
            ("PUT", ["nodes", var name, "weight"]) => $"node {name} has {(Field("weight") is { } to ? $"weight {to}" : "its own weight")}",
            ("POST", ["blacklist"]) => $"banned node {Field("node")}{Duration()}",
            ("DELETE", ["blacklist", var name]) => $"lifted the ban of node {name}",
            ("POST", ["blocks"]) => $"blocked {Field("cidr")}{Duration()}",
            ("DELETE", ["blocks", var network]) => $"unblocked {network}",
            ("POST", ["cluster", "members", var name, "drain"]) => $"replica {name} leaves its clients to the others",
            ("POST", ["cluster", "members", var name, "undrain"]) => $"ended the drain of replica {name}",
            ("PUT", ["groups", var name, "binding"]) => $"bound group {name}",
            ("DELETE", ["groups", var name]) => $"removed group {name}",
            ("DELETE", ["tokens", var name]) => $"revoked token {name}",
            ("POST", ["security", "reopen"]) => "accept_plain and former_cluster_key have an effect again on replicas that run with them",
            ("PUT", ["config", "staged"]) => "staged the file",
            ("DELETE", ["config", "staged"]) => "withdrew the staged file",
            _ => null,
        };

        string Duration() => Field("duration") is { } time ? $" for {time}" : "";

        string Fields(params string[] names) =>
            string.Concat(names.Where(name => Field(name) is { Length: > 0 }).Select(name => $", {name} {Field(name)}"));

        string? Field(string name) => body is null || !body.RootElement.TryGetProperty(name, out JsonElement value) ? null
            : value.ValueKind switch
            {
                JsonValueKind.Null => null,
                JsonValueKind.Array => string.Join(", ", value.EnumerateArray()),
                _ => value.ToString(),
            };
    }
}
