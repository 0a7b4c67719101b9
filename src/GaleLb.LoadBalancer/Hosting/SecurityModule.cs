using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Native;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Certificates, tokens and the access rules of each port, as [security] configures them.</summary>
internal sealed class SecurityModule : IRunningSecurity, IAsyncDisposable
{
    private readonly CertificateWatch? _certificates;
    private readonly ConfiguredCredentials _configured = new();
    private readonly KeyFile? _key, _formerKey;

    /// <summary>The interface in whose subnets nodes may be; null if the configuration says something else.</summary>
    private readonly string? _interfaceOfNodes;
    private readonly ILogger _log;
    private LocalTokenFile? _localToken;

    /// <summary>The options of the start, without those that <see cref="NoteFile"/> has dropped.</summary>
    private volatile LoadBalancerSecurityOptions _running;

    /// <summary>The options that the next start would have.</summary>
    private volatile LoadBalancerSecurityOptions _onDisk;

    /// <exception cref="StartException">A token file cannot be used.</exception>
    /// <exception cref="InvalidDataException">A certificate cannot be used.</exception>
    public SecurityModule(
        LoadBalancerSecurityOptions options, string dataDirectory, ReplicaIdentity identity, LocalInterface privateSide, ReplicaFacts facts,
        TimeProvider time, ILoggerFactory logging)
    {
        _log = logging.CreateLogger("gale-lb");
        Refusals = new Refusals(time, logging.CreateLogger<Refusals>()) { HasKey = options.ClusterKeyFile is not null };
        Secrets = new CheckSecrets(options.SecretsDirectory);
        _running = options;
        _onDisk = options;
        _key = options.ClusterKeyFile is { } keyPath ? new KeyFile(keyPath, time) : null;
        _formerKey = options.FormerClusterKeyFile is { } formerPath ? new KeyFile(formerPath, time) : null;
        Tls = Identify(options, [.. privateSide.Addresses.Select(a => a.Address).Union([identity.Endpoint.Address])], time);
        if (Tls is not null)
        {
            Monitor = new(Tls, dataDirectory, facts.Store, facts.CatchUp, facts.Tokens, time, logging.CreateLogger<AccessMonitor>());
            _certificates = Watch(Tls, identity.Endpoint.Address, time, _log);
        }

        if (_key is not null)
            Tokens = new(_key.Key, () => Tls!.Change?.Former is null ? null : _formerKey!.Key, facts.Store, facts.CatchUp);
        // Without a key, a token file alone says who may call.
        string? local = _key is null && options.ApiTokenFile is not null ? null : LocalToken.Create();
        Api = new ApiAccess(options.ApiTokenFile is { } tokens ? ApiTokens.Load(tokens) : null, Tls is not null, Refusals)
        {
            Tokens = Tokens,
            Logged = Tokens is null ? null : facts.Tokens,
            Callers = Monitor?.Callers,
            Local = local,
            Former = facts.FormerAccesses,
            Hosts = ReplicaHosts.OfThisMachine(),
            Store = facts.Store,
        };
        bool followsInterface = options.AllowedNodes.IsEmpty && !options.MutualTls;
        _interfaceOfNodes = followsInterface ? privateSide.Name : null;
        IReadOnlyCollection<IPNetwork>? nodes = null;
        if (!options.AllowedNodes.IsEmpty)
            nodes = options.AllowedNodes;
        else if (followsInterface)
            nodes = [.. privateSide.Subnets];
        Nodes = new NodeAccess(
            nodes, options.NodeTokenFile is { } shown ? TokenFile.Read(shown).Select(line => line.Text) : null, Refusals)
        {
            FollowsInterface = followsInterface,
            Subnets = [.. privateSide.Subnets],
            Tokens = Tokens,
            Callers = Monitor?.Callers,
        };
        facts.Sources.AddWarnings(() => Finding.Each(FindingCode.FileExposed, Warnings));
        facts.Sources.Add(ReadFindings);
    }

    /// <summary>Null without a cluster key.</summary>
    public ClusterTokens? Tokens { get; }

    /// <summary>Null without TLS.</summary>
    public AccessMonitor? Monitor { get; }

    /// <summary>Null without certificates.</summary>
    public TlsIdentity? Tls { get; }

    public Refusals Refusals { get; }

    public ApiAccess Api { get; }

    public NodeAccess Nodes { get; }

    public CheckSecrets Secrets { get; }

    public CertificateHealth? CertificateHealth => _certificates?.Health;

    /// <summary>Files with tokens and keys that others on this machine can read.</summary>
    public IEnumerable<string> Warnings =>
        new[] { _running.ApiTokenFile, _running.NodeTokenFile, _running.ClusterKeyFile, _running.FormerClusterKeyFile }
            .OfType<string>().Select(path => FileExposure.Find(path, isSecret: true)).OfType<string>();

    private string? FormerId => Tls?.Change?.Former?.Name;

    public IEnumerable<Finding> ReadFindings() =>
        [.. _key?.Read(_onDisk, FormerId) ?? [], .. Monitor?.Read() ?? [], .. Refusals.ReadFindings(), .. _localToken?.Read() ?? []];

    public IEnumerable<Finding> CompareKeys() => _key?.Compare(_onDisk, FormerId) ?? [];

    public LoadBalancerSecurityOptions NoteFile(LoadBalancerSecurityOptions onDisk)
    {
        _onDisk = onDisk;
        Monitor?.Configured = _configured.Read(onDisk);
        if (Tls?.Change is not { } change)
            return _running;
        change.Keep(plain: onDisk.AcceptsPlain, formerKey: onDisk.FormerClusterKeyFile is not null);
        string? former = change.WantedFormer is null ? null : _running.FormerClusterKeyFile;
        return _running = _running with { AcceptsPlain = change.WantsPlain, FormerClusterKeyFile = former };
    }

    /// <summary>Begins to reload renewed certificates.</summary>
    public void Start() => _certificates?.Start();

    /// <summary>Begins to watch the callers of the open ports, and writes the token for galectl on this machine.</summary>
    public void StartAccess(int apiPort)
    {
        Monitor?.Start();
        if (Api.Local is { } token)
            _localToken = new LocalTokenFile(LocalToken.DirectoryOf(Environment.GetEnvironmentVariable), apiPort, token);
    }

    /// <summary>Ends what <see cref="StartAccess"/> has begun, before the ports close.</summary>
    public async Task StopAccessAsync()
    {
        if (_localToken is not null)
            await _localToken.DisposeAsync();
        if (Monitor is not null)
            await Monitor.DisposeAsync();
    }

    /// <summary>Reads the subnets in which nodes may be again, because an address of this machine may have changed.</summary>
    public void RefreshNodeSubnets()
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

    private TlsIdentity? Identify(LoadBalancerSecurityOptions options, IPAddress[] addresses, TimeProvider time)
    {
        TlsIdentity? tls = options is { CaFile: { } ca, CertificateFile: { } certificate, KeyFile: { } key }
            ? TlsIdentity.Load(ca, certificate, key, time)
            : _key?.Issue(addresses);
        TlsIdentity? former = _formerKey?.Issue(addresses);
        if (former is not null && former.KeyId == tls!.KeyId)
            throw new InvalidDataException($"former_cluster_key and cluster_key are both {tls.KeyId}; expected two keys");
        if (options.AcceptsPlain || former is not null)
            tls?.Change = new TlsChange(options.AcceptsPlain, former);
        return tls;
    }

    private static CertificateWatch Watch(TlsIdentity tls, IPAddress address, TimeProvider time, ILogger log)
    {
        log.LogInformation("{Certificate}", CertificateWatch.Describe(tls));
        return new CertificateWatch(
            tls, time, renewed => log.LogInformation("{Renewed}", renewed),
            failed => log.LogWarning("The new certificates cannot be used: {Failure}", failed),
            warned: null, address);
    }
}
