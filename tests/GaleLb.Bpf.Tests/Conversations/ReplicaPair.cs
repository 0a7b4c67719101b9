using GaleLb.DataPlane;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>Two loaded replicas, one with clients' packets in XDP and one in TC. Without root it is empty, and tests are skipped.</summary>
public sealed class ReplicaPair : IDisposable
{
    internal Replica[] Replicas { get; } = RootFactAttribute.CanRun ? [new(1, PublicHook.Xdp), new(2, PublicHook.Tc)] : [];

    public void Dispose()
    {
        foreach (Replica replica in Replicas)
            replica.Dispose();
    }
}

/// <summary>The tests that share one <see cref="ReplicaPair"/>.</summary>
[CollectionDefinition(nameof(ReplicaPair))]
public sealed class ReplicaPairTests : ICollectionFixture<ReplicaPair>;
