using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.Checks.Protocols;
using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>Runs the check of a service at one address.</summary>
public sealed class CheckRunner(CheckSecrets secrets, TimeProvider time)
{
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long the default check of UDP waits for a refusal of this machine. Other checks of its round wait for it.</summary>
    private static readonly TimeSpan OwnRefusalTimeout = TimeSpan.FromMilliseconds(250);

    private readonly MySqlLogins _logins = new(time);

    public CheckSecrets Secrets { get; } = secrets;

    /// <summary>
    /// On a node: addresses that this machine should have, and perhaps others too. They are also the source, so that no other machine
    /// answers in its place: the kernel refuses to connect from an address that is missing here.
    /// </summary>
    public ImmutableArray<IPAddress> Own { get; init; } = [];

    /// <summary>Checks that a server accepts a connection, which it does not see.</summary>
    /// <param name="own">See <see cref="Own"/>.</param>
    /// <param name="timeout">Ends the check. Never throws because of it.</param>
    public static async Task<CheckResult> ConnectAsync(IPEndPoint target, ImmutableArray<IPAddress> own, CancellationToken timeout)
    {
        using Socket socket = CheckSocket.CreateUnseen(target.AddressFamily);
        return await ConnectAsync(socket, target, own, timeout);
    }

    /// <param name="timeout">Ends the check. Never throws because of it.</param>
    public async Task<CheckResult> RunAsync(CheckTarget target, CancellationToken timeout)
    {
        if (target.Check is { Type: CheckType.Tcp, Send: "", Expect: "", Steps.IsEmpty: true })
            return await ConnectAsync(target.EndPoint, Own, timeout);
        if (target.IsDefaultUdp && Own.Contains(target.EndPoint.Address))
        {
            using CancellationTokenSource limit = new(OwnRefusalTimeout, time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, timeout);
            return await RunAsync(target with { IsDefaultUdp = false }, either.Token);
        }

        Credentials credentials;
        try
        {
            credentials = Secrets.For(target.Check);
        }
        catch (CheckSecretException error)
        {
            // That says nothing about the node, so other replicas decide.
            CheckResult unknown = new(CheckOutcome.Unreached, error.Message);
            return target.Check.MayLogIn ? await VerifyAsync(unknown with { Login = LoginOutcome.Refused }) : unknown;
        }

        bool isMySql = target.Check.Type == CheckType.MySql;
        if (isMySql && _logins.FindWithheld(target, credentials) is { } withheld)
            return withheld.Login == LoginOutcome.Refused ? await VerifyAsync(withheld) : withheld;
        Socket? socket = CheckSocket.Create(target.EndPoint.AddressFamily, target.UsesUdp);
        try
        {
            if (await ConnectAsync(socket, target.EndPoint, Own, timeout) is { Outcome: not CheckOutcome.Passed } failure)
                return failure;
            (Socket connected, socket) = (socket, null);
            return await (isMySql
                ? _logins.RunAsync(target, credentials, connected, (p, end) => TalkAsync(target, credentials, connected, p, end), timeout)
                : TalkAsync(target, credentials, connected, login: null, timeout));
        }
        finally
        {
            socket?.Dispose();
        }

        // A check that does not try to log in keeps the verdict only while the server accepts connections.
        async Task<CheckResult> VerifyAsync(CheckResult refusal) => await ConnectAsync(target.EndPoint, Own, timeout) == CheckResult.Passed
            ? refusal
            : refusal with { Login = LoginOutcome.Failed };
    }

    /// <summary>Runs a check by UDP, and returns the address from which the answer comes, whatever it says; null without one.</summary>
    /// <param name="source">The address of this machine from which to ask.</param>
    /// <param name="timeout">Ends the check. Never throws because of it.</param>
    public async Task<IPAddress?> FindAnswerAddressAsync(CheckTarget target, IPAddress source, CancellationToken timeout)
    {
        try
        {
            using Socket socket = CheckSocket.Create(source.AddressFamily, isUdp: true);
            using CheckConnection connection = new(socket, timeout) { Destination = target.EndPoint };
            socket.Bind(new IPEndPoint(source, 0));
            await (target.Check.Type == CheckType.Dns
                ? DnsCheck.RunAsync(target, connection)
                : DialogueCheck.RunAsync(target, Secrets.For(target.Check), connection));
            return connection.Sender;
        }
        catch (Exception error) when (error is SocketException or CheckSecretException or OperationCanceledException)
        {
            // A server that cannot be asked is a matter for the health check, which reports the reason.
            return null;
        }
    }

    /// <summary>Closes the socket in the end.</summary>
    /// <param name="login">Only for MySQL.</param>
    private async Task<CheckResult> TalkAsync(
        CheckTarget target, Credentials credentials, Socket socket, MySqlProgress? login, CancellationToken timeout)
    {
        CheckConnection connection = new(socket, timeout);
        PostgreSqlCheck? postgreSql = target.Check.Type == CheckType.PostgreSql ? new(target, credentials, connection) : null;
        try
        {
            if (target.ExpectsHeader && !connection.IsUdp)
                await connection.SendAsync(ProxyHeader.Local);
            if (target.Check.BeginsWithTls)
                await connection.EncryptAsync(TlsOptions.For(target, credentials));
            return await (target.Check.Type switch
            {
                CheckType.Http or CheckType.Https => HttpCheck.RunAsync(target, credentials, connection),
                CheckType.Dns => DnsCheck.RunAsync(target, connection),
                CheckType.Grpc => GrpcCheck.RunAsync(target, connection),
                CheckType.MySql => new MySqlCheck(target, credentials, connection, login!).RunAsync(),
                CheckType.PostgreSql => postgreSql!.RunAsync(),
                _ => DialogueCheck.RunAsync(target, credentials, connection),
            });
        }
        catch (SocketException error)
        {
            return Failure($"sending to {target.EndPoint}", error);
        }
        catch (OperationCanceledException)
        {
            return CheckResult.Late(target.EndPoint, target.UsesUdp);
        }
        catch (Exception error) when (error is IOException or AuthenticationException)
        {
            return CheckResult.Failed($"{target.EndPoint}: {error.GetBaseException().Message}") with { IsBrokenOff = error is IOException };
        }
        finally
        {
            _ = connection.HasTimedOut && postgreSql?.CancelRequest is { } request
                ? CancelAndCloseAsync(target, credentials, request, connection)
                : connection.CloseAsync(time);
        }
    }

    /// <summary>
    /// PostgreSQL goes on with a query whose client has left, so checks that wait for a lock would use up its connections. PgBouncer passes
    /// the request on only while the client is connected.
    /// </summary>
    private async Task CancelAndCloseAsync(CheckTarget target, Credentials credentials, byte[] request, CheckConnection waiting)
    {
        try
        {
            using CancellationTokenSource limit = new(CancelTimeout, time);
            using Socket socket = CheckSocket.Create(target.EndPoint.AddressFamily, isUdp: false);
            if (await ConnectAsync(socket, target.EndPoint, Own, limit.Token) != CheckResult.Passed)
                return;
            using CheckConnection second = new(socket, limit.Token);
            if (target.ExpectsHeader)
                await second.SendAsync(ProxyHeader.Local);
            await new PostgreSqlCheck(target, credentials, second).CancelAsync(request);
        }
        catch (Exception error)
            when (error is IOException or SocketException or OperationCanceledException or AuthenticationException or InvalidDataException)
        {
            // The check has failed already, and the next one reports a server that takes no connections.
        }
        finally
        {
            await waiting.CloseAsync(time);
        }
    }

    private static async Task<CheckResult> ConnectAsync(
        Socket socket, IPEndPoint target, ImmutableArray<IPAddress> own, CancellationToken timeout)
    {
        try
        {
            if (own.Contains(target.Address))
                socket.Bind(new IPEndPoint(target.Address, 0));
            await socket.ConnectAsync(target, timeout);
            return CheckResult.Passed;
        }
        catch (SocketException error)
        {
            return Failure($"connecting to {target}", error) with { IsRefusal = error.SocketErrorCode == SocketError.ConnectionRefused };
        }
        catch (OperationCanceledException)
        {
            return new CheckResult(CheckOutcome.Unreached, $"connecting to {target}: no answer in time");
        }
    }

    /// <summary>Only the machine itself can refuse or reset a connection. Other errors come from the network.</summary>
    private static CheckResult Failure(string action, SocketException error) => new(
        error.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset
            ? CheckOutcome.Failed : CheckOutcome.Unreached,
        $"{action}: {error.Message}")
    {
        IsBrokenOff = true,
    };
}
