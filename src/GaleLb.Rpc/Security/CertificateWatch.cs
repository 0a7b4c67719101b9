using System.Collections.Immutable;
using System.Net;

namespace GaleLb.Rpc.Security;

/// <summary>
/// Reloads certificates when their files change, so that renewal needs no restart. Warns of certificates that others reject.
/// </summary>
/// <remarks>
/// New files apply to new connections. If new files are invalid, this is reported once, and the previous certificates stay in use.
/// </remarks>
public sealed class CertificateWatch : IAsyncDisposable
{
    private readonly TlsIdentity _identity;
    private readonly Action<string> _renewed;
    private readonly Action<string> _failed;
    private readonly Action<string>? _warned;
    private readonly IPAddress? _address;
    private readonly TimeProvider _time;
    private ITimer? _timer;

    /// <summary>Checks the present certificates once.</summary>
    /// <param name="identity">The identity whose files are checked.</param>
    /// <param name="time">Provides the time and the timer.</param>
    /// <param name="renewed">Called with a message after new files were loaded.</param>
    /// <param name="failed">Called with the reason if new files cannot be loaded.</param>
    /// <param name="warned">Called for each new warning of <see cref="Health"/>. The warning about an expiry is repeated every day.</param>
    /// <param name="address">The address at which other processes connect to this one; null if none do.</param>
    public CertificateWatch(
        TlsIdentity identity, TimeProvider time, Action<string> renewed, Action<string> failed, Action<string>? warned,
        IPAddress? address = null)
    {
        _identity = identity;
        _time = time;
        _renewed = renewed;
        _failed = failed;
        _warned = warned;
        _address = address;
        Health = CheckHealth([]);
    }

    /// <summary>The time between two checks.</summary>
    public static TimeSpan Interval { get; } = TimeSpan.FromSeconds(10);

    /// <summary>The result of the last check.</summary>
    public CertificateHealth Health { get; private set; }

    /// <summary>The certificate's subject and expiry, for log messages.</summary>
    public static string Describe(TlsIdentity identity) =>
        $"certificate {identity.Certificate.Subject}, valid until {CertificateHealth.Time(identity.Certificate.NotAfter)}";

    /// <summary>Checks the files periodically until disposed.</summary>
    public void Start() => _timer = _time.CreateTimer(_ => Poll(), null, Interval, Interval);

    public ValueTask DisposeAsync() => _timer?.DisposeAsync() ?? ValueTask.CompletedTask;

    private void Poll()
    {
        try
        {
            if (_identity.ReloadIfChanged())
                _renewed($"{Describe(_identity)}, is used for new connections");
        }
        catch (InvalidDataException e)
        {
            _failed($"{e.Message}; {Describe(_identity)}, stays in force");
        }
        Health = CheckHealth(Health.Warnings);
    }

    private CertificateHealth CheckHealth(ImmutableArray<string> known)
    {
        CertificateHealth health = CertificateHealth.Of(_identity, _time.GetUtcNow(), _address);
        foreach (string warning in health.Warnings.Except(known, StringComparer.Ordinal))
            _warned?.Invoke(warning);
        return health;
    }
}
