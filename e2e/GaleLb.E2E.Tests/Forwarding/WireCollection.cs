using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>A wide cluster, with services and nodes for both IP versions.</summary>
public sealed class WireFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Wide;
}

/// <summary>The test classes that share this cluster. They run one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class WireCollection : ICollectionFixture<WireFixture>
{
    public const string Name = "wire";
}

/// <summary>Like <see cref="WireFixture"/>, but clients' packets are processed in TC.</summary>
public sealed class WireInTcFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.WideInTc;
}

[CollectionDefinition(Name)]
public sealed class WireInTcCollection : ICollectionFixture<WireInTcFixture>
{
    public const string Name = "wire in tc";
}
