using System.Runtime.CompilerServices;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A cluster that the tests of one class or collection share. It is removed at the end, even after a failure.</summary>
public class ClusterFixture : IAsyncLifetime
{
    private Cluster? _cluster;
    private bool _hasFailed;

    public Cluster Cluster =>
        _cluster ?? throw new InvalidOperationException("There is no cluster: it has not started, or root is missing.");

    /// <summary>Environment variables for topology.sh, for this cluster's configuration.</summary>
    protected virtual string[] Settings => [];

    /// <summary>The topology, services and nodes.</summary>
    protected virtual ClusterShape Shape => ClusterShape.Plain;

    public virtual async Task InitializeAsync()
    {
        if (RootFactAttribute.CanRun)
        {
            _cluster = await Cluster.StartAsync(GetType().Name, Shape, Settings);
        }
    }

    /// <summary>Runs a test on a healthy cluster. After a failed test, which may have left any state, that is a new cluster.</summary>
    public async Task RunAsync(Func<Task> test)
    {
        if (_hasFailed)
        {
            await DisposeAsync();
            _cluster = null;
            await InitializeAsync();
        }

        _hasFailed = true;
        await ResetAsync();
        await test();
        _hasFailed = false;
    }

    /// <summary>Undoes what the last test has done.</summary>
    protected virtual Task ResetAsync() => Cluster.MendAsync();

    public virtual async Task DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }
}

/// <summary>Base of test classes that share a cluster.</summary>
public abstract class ClusterTests(ClusterFixture fixture)
{
    protected Cluster Cluster => fixture.Cluster;

    /// <summary>Runs a test on a healthy cluster. If the test fails, logs and states are saved in a bundle.</summary>
    protected async Task ObserveAsync(Func<Task> test, [CallerMemberName] string name = "")
    {
        try
        {
            await fixture.RunAsync(test);
        }
        catch (Exception error)
        {
            var bundle = await FailureBundle.WriteAsync(Cluster, $"{GetType().Name}.{name}", error);
            throw new InvalidOperationException($"{error.Message}\nKept in {bundle}", error);
        }
    }
}
