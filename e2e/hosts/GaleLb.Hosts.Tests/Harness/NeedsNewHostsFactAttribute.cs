namespace GaleLb.Hosts.Tests.Harness;

/// <summary>Marks a test that starts hosts of its own. It is skipped with a reason on the hosts of another inventory.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NeedsNewHostsFactAttribute : FactAttribute
{
    public NeedsNewHostsFactAttribute()
    {
        if (Environment.GetEnvironmentVariable("GALE_E2E_CONTROL") is null)
        {
            Skip = "Only ./build.sh e2e --hosts systemd can start new hosts";
        }
    }
}
