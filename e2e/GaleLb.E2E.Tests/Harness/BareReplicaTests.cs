namespace GaleLb.E2E.Tests.Harness;

/// <summary>Base class for tests that start with network namespaces but without replicas. These tests need root.</summary>
public abstract class BareReplicaTests : IAsyncLifetime
{
    private BareReplicas? _replicas;

    protected BareReplicas Replicas => _replicas ?? throw new InvalidOperationException("There are no replicas without root.");

    public async Task InitializeAsync()
    {
        if (RootFactAttribute.CanRun)
        {
            _replicas = await BareReplicas.UpAsync(GetType().Name);
        }
    }

    public async Task DisposeAsync()
    {
        if (_replicas is not null)
        {
            await _replicas.DisposeAsync();
        }
    }
}
