using System.Net;
using GaleLb.State.Services;

namespace GaleLb.Checks;

public enum CheckOutcome
{
    Passed,

    /// <summary>The node has answered, but not as expected. A refused connection is an answer, too.</summary>
    Failed,

    /// <summary>Nothing has answered. The fault may be in the network or on this machine.</summary>
    Unreached,

    /// <summary>The node works, and asks for a drain.</summary>
    Draining,
}

/// <param name="Detail">The reason, for people; empty if the check has passed.</param>
public readonly record struct CheckResult(CheckOutcome Outcome, string Detail)
{
    public static CheckResult Passed { get; } = new(CheckOutcome.Passed, "");

    /// <summary>Whether the node has refused the TCP connection, so that no server has seen the check.</summary>
    public bool IsRefusal { get; init; }

    /// <summary>Whether the connection has failed or the time has run out, so that no answer of a server was judged.</summary>
    public bool IsBrokenOff { get; init; }

    /// <summary>Whether the check could not ask its question: it has not reached the server, or a database has turned it away.</summary>
    public bool LacksAnswer => IsBrokenOff || Outcome == CheckOutcome.Unreached || Login is LoginOutcome.Full or LoginOutcome.Refused;

    /// <summary>Whether the check has failed because of what the server said.</summary>
    public bool HasWrongAnswer => Outcome == CheckOutcome.Failed && !LacksAnswer;

    /// <summary>Of a check that has not passed: what a database has answered.</summary>
    public LoginOutcome Login { get; init; }

    /// <summary>Whether an HTTP check or a dialogue got another answer than it expects, which is not known to be an error.</summary>
    public bool HasOtherAnswer { get; init; }

    /// <summary>Whether the server may work, and only have another role than the check asks for, as a standby has.</summary>
    public bool MayBeOtherRole => HasOtherAnswer || Login == LoginOutcome.WrongRole;

    internal static CheckResult OtherAnswer(string detail) => new(CheckOutcome.Failed, detail) { HasOtherAnswer = true };

    internal static CheckResult Failed(string detail, LoginOutcome login = LoginOutcome.Failed) =>
        new(CheckOutcome.Failed, detail) { Login = login };

    /// <summary>The server has sent nothing until the timeout. Without a connection, nothing shows that its machine is alive.</summary>
    internal static CheckResult Late(IPEndPoint target, bool isUdp) => isUdp
        ? new CheckResult(CheckOutcome.Unreached, $"sending to {target}: no answer in time")
        : Failed($"{target} accepted a connection, but did not answer in time") with { IsBrokenOff = true };
}
