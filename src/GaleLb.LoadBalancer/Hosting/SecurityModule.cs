using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Native;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Rest;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Certificates, tokens and the access rules of each port, as [security] configures them.</summary>
internal sealed class SecurityModule : IAsyncDisposable
{
    private readonly CertificateWatch? _certificates;
    private readonly string[] _tokenFiles;

    /// <summary>The interface in whose subnets nodes may be; null if the configuration says something else.</summary>
    private readonly string? _interfaceOfNodes;
    private readonly ILogger _log;

    /// <exception cref="StartException">A token file cannot be used.</exception>
    /// <exception cref="InvalidDataException">A certificate cannot be used.</exception>
    public SecurityModule(
        LoadBalancerSecurityOptions options, ReplicaIdentity identity, LocalInterface privateSide, TimeProvider time,
        ILoggerFactory logging)
    {
        _log = logging.CreateLogger("gale-lb");
        Refusals = new Refusals(logging.CreateLogger<Refusals>());
        Secrets = new CheckSecrets(options.SecretsDirectory);
        _tokenFiles = [.. new[] { options.ApiTokenFile, options.NodeTokenFile }.OfType<string>()];
        if (options is { CaFile: { } ca, CertificateFile: { } certificate, KeyFile: { } key })
            Tls = TlsIdentity.Load(ca, certificate, key, time);
        Api = new ApiAccess(options.ApiTokenFile is { } tokens ? ApiTokens.Load(tokens) : null, Tls is not null, Refusals);
        _interfaceOfNodes = options.AllowedNodes.IsEmpty && Tls is null ? privateSide.Name : null;
        IReadOnlyCollection<IPNetwork>? nodes = null;
        if (!options.AllowedNodes.IsEmpty)
            nodes = options.AllowedNodes;
        else if (Tls is null)
            nodes = [.. privateSide.Subnets];
        Nodes = new NodeAccess(
            nodes, options.NodeTokenFile is { } shown ? TokenFile.Read(shown).Select(line => line.Text) : null, Refusals)
        {
            FollowsInterface = options.AllowedNodes.IsEmpty && Tls is null,
        };
        _certificates = Tls is null ? null : Watch(Tls, identity.Endpoint.Address, time, _log);
    }

    /// <summary>Null without certificates.</summary>
    public TlsIdentity? Tls { get; }

    public Refusals Refusals { get; }

    public ApiAccess Api { get; }

    public NodeAccess Nodes { get; }

    public CheckSecrets Secrets { get; }

    public CertificateHealth? CertificateHealth => _certificates?.Health;

    /// <summary>Token files that others on this machine can read.</summary>
    public IEnumerable<string> Warnings => _tokenFiles.Select(path => FileExposure.Find(path, isSecret: true)).OfType<string>();

    /// <summary>Begins to reload renewed certificates.</summary>
    public void Start() => _certificates?.Start();

    /// <summary>Called when an address of this machine may have changed.</summary>
    public void FollowNetwork()
    {
        try
        {
            // Without an address, nobody can reach the interface. Keep what was known.
            if (_interfaceOfNodes is not null && LocalInterface.TryFind(_interfaceOfNodes) is { } present)
                Nodes.Allowed = [.. present.Subnets];
        }
        catch (BpfException error)
        {
            // It would end the process. The next change is another attempt.
            _log.LogWarning(
                "The subnets of {Interface} cannot be read; nodes in new ones are refused: {Failure}", _interfaceOfNodes, error.Message);
        }
    }

    public ValueTask DisposeAsync() => _certificates?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static CertificateWatch Watch(TlsIdentity tls, IPAddress address, TimeProvider time, ILogger log)
    {
        log.LogInformation("{Certificate}", CertificateWatch.Describe(tls));
        return new CertificateWatch(
            tls, time, renewed => log.LogInformation("{Renewed}", renewed),
            failed => log.LogWarning("The new certificates cannot be used: {Failure}", failed),
            warned: null, address);
    }
}
