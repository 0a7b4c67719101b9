using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

// The records in this folder have only those fields of the Kubernetes API that gale-kube uses. The API server omits empty fields. The
// properties have setters, because generated readers set every init property and would overwrite the defaults.

/// <summary>An object of the Kubernetes API.</summary>
internal interface IKubeObject
{
    ObjectMeta Metadata { get; }

    /// <summary>Why the object cannot be read; null if it can. With a fault, it has only the fields that identify it.</summary>
    string? Fault { get; }
}

/// <summary>Identifies an object among those of its kind. Nodes have no namespace.</summary>
internal readonly record struct ObjectKey(string Namespace, string Name)
{
    public override string ToString() => Namespace.Length == 0 ? Name : $"{Namespace}/{Name}";
}

internal sealed record ObjectMeta
{
    public string Name { get; set; } = "";
    public string Namespace { get; set; } = "";
    public string Uid { get; set; } = "";
    public string ResourceVersion { get; set; } = "";
    public long? Generation { get; set; }
    public DateTimeOffset? CreationTimestamp { get; set; }
    public DateTimeOffset? DeletionTimestamp { get; set; }
    public IReadOnlyList<string> Finalizers { get; set; } = [];

    [JsonConverter(typeof(KnownKeys))]
    public IReadOnlyDictionary<string, string> Labels { get; set; } = KnownKeys.None;

    [JsonConverter(typeof(KnownKeys))]
    public IReadOnlyDictionary<string, string> Annotations { get; set; } = KnownKeys.None;

    [JsonIgnore]
    public ObjectKey Key => new(Namespace, Name);
}
