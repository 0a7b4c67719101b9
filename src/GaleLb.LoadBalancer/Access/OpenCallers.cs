using System.Collections.Concurrent;
using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Platform;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using GaleLb.State.Access;
using Microsoft.AspNetCore.Connections.Features;

namespace GaleLb.LoadBalancer.Access;

/// <summary>The connections whose admission can be taken back: those with a token of the log, without TLS, or with a former key.</summary>
internal sealed class OpenCallers(TlsIdentity tls, TimeProvider time)
{
    public const string Outdated = "the connection has no TLS or a former key, and the change of security is finished";

    private readonly ConcurrentDictionary<(IConnectionLifetimeFeature Connection, TokenRecord? Token), Caller> _open = [];

    /// <summary>The last call of each connection that has only one at a time.</summary>
    private readonly ConcurrentDictionary<IConnectionLifetimeFeature, Caller> _last = [];

    /// <summary>When each caller with former credentials was last connected.</summary>
    private readonly Dictionary<(ListenerKind Port, IPAddress Address, bool IsPlain), long> _former = [];

    /// <summary>Whether a call has no TLS, and the rules of a cluster without it still apply. Thread-safe.</summary>
    public bool IsStillPlain(HttpContext call) => call.SecuredBy() is null && IsAllowed(null);

    /// <summary>Whether a call comes on a connection from before the end of a change, which would be refused now. Thread-safe.</summary>
    public bool IsOutdated(HttpContext call, ListenerKind port) => tls.Change is not null && !IsAllowed(UsedBy(call, port));

    /// <summary>Notes a call that was allowed. Thread-safe.</summary>
    public void Admit(HttpContext call, ListenerKind port, TokenRecord? token = null)
    {
        IPAddress address = CallerAddress.Normalize(call.Connection.RemoteIpAddress)!;
        TlsIdentity? used = UsedBy(call, port);
        if (call.Features.Get<IConnectionLifetimeFeature>() is not { } connection)
            return;
        // A caller can change its token and keep its connection.
        if (_last.TryRemove(connection, out Caller? previous))
            previous.End();
        if (token is null && used == tls)
            return;
        Caller caller = new(port, address, used, connection.ConnectionClosed);
        if (HttpProtocol.IsHttp11(call.Request.Protocol))
            _last[connection] = caller;
        _open[(connection, token)] = caller;
    }

    /// <summary>Ends the connections that are no longer allowed, and describes the others. Not thread-safe.</summary>
    public AccessReport Review(LoggedTokens tokens)
    {
        AccessReport report = new() { Credentials = tls.Name };
        long now = time.GetTimestamp();
        foreach (((IConnectionLifetimeFeature connection, TokenRecord? token), Caller caller) in _open)
        {
            if (caller.Tls != tls || (token is not null && token.Key != tls.Name))
                _former[(caller.Port, caller.Address, caller.Tls is null)] = now;
            if (caller.HasEnded)
                Forget(connection, token, caller);
            else if (!IsAllowed(caller.Tls) || (token is not null && token != tokens.Read().Tokens.GetValueOrDefault(token.Name)))
                connection.Abort();
            else if (token is { Role: TokenRecord.NodeRole })
                report.NodeTokens[token.Name] = report.NodeTokens.GetValueOrDefault(token.Name) + 1;
        }

        foreach (var gone in _former.Where(seen => time.GetElapsedTime(seen.Value, now) > PauseOf(seen.Key.Port)).ToArray())
            _former.Remove(gone.Key);
        report.FormerCallers = Finding.Some(
            _former.Keys.Select(one => $"{one.Address} ({Refusals.Name(one.Port)} port, {(one.IsPlain ? "no TLS" : "former key")})")
                .Order(NaturalOrder.Instance),
            most: 8);
        return report;
    }

    /// <summary>A caller may be without a connection for so long: Prometheus between scrapes, and a node between replicas.</summary>
    private static TimeSpan PauseOf(ListenerKind port) => TimeSpan.FromSeconds(port == ListenerKind.Api ? 65 : 5);

    /// <summary>REST on loopback needs no TLS, and counts as if it had the present one.</summary>
    private TlsIdentity? UsedBy(HttpContext call, ListenerKind port) =>
        call.SecuredBy() ?? (port == ListenerKind.Api && CallerAddress.IsLoopback(call.Connection.RemoteIpAddress) ? tls : null);

    private bool IsAllowed(TlsIdentity? used) => used == tls || tls.Change?.Fallbacks.Contains(used) == true;

    /// <summary>A later call that has taken its place meanwhile stays.</summary>
    private void Forget(IConnectionLifetimeFeature connection, TokenRecord? token, Caller caller)
    {
        _open.TryRemove(KeyValuePair.Create((connection, token), caller));
        _last.TryRemove(KeyValuePair.Create(connection, caller));
    }

    private sealed class Caller(ListenerKind port, IPAddress address, TlsIdentity? used, CancellationToken closed)
    {
        private volatile bool _hasEnded;

        public ListenerKind Port => port;

        public IPAddress Address => address;

        public TlsIdentity? Tls => used;

        public bool HasEnded => _hasEnded || closed.IsCancellationRequested;

        public void End() => _hasEnded = true;
    }
}
