using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

internal sealed record EndpointSlice : IKubeObject
{
    public ObjectMeta Metadata { get; set; } = new();

    /// <summary>"IPv4", "IPv6" or "FQDN".</summary>
    public string AddressType { get; set; } = "";

    /// <summary>The API server writes null for an empty list here, and for the ports.</summary>
    public IReadOnlyList<Endpoint>? Endpoints { get; set; }
    public IReadOnlyList<EndpointPort>? Ports { get; set; }

    [JsonIgnore]
    public string? Fault { get; set; }

    /// <summary>The Service that has these endpoints.</summary>
    [JsonIgnore]
    public ObjectKey Owner => new(Metadata.Namespace, Metadata.Labels.GetValueOrDefault(KnownKeys.ServiceName, ""));
}

internal sealed record Endpoint
{
    public IReadOnlyList<string>? Addresses { get; set; }
    public EndpointConditions Conditions { get; set; } = new();
    public string? NodeName { get; set; }
}

/// <summary>A missing value means true for ready and serving, and false for terminating.</summary>
internal sealed record EndpointConditions(bool? Ready = null, bool? Serving = null, bool? Terminating = null);

/// <param name="Name">The name of the Service's port.</param>
internal sealed record EndpointPort(string? Name = null);
