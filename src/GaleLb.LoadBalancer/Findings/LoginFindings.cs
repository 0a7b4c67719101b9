using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Names the databases whose health is unknown, because they turn the check away.</summary>
internal static class LoginFindings
{
    public static IEnumerable<Finding> Read(BlockedLogins logins) => logins.Read().Select(one => Of(one.Node, one.Login, one.IsCheck));

    private static Finding Of(string node, LoginResult login, bool isCheck)
    {
        bool isFull = login.Outcome == LoginOutcome.Full;
        string message = isFull
            ? "The server has too many connections, so new clients fail and its role is unknown. Raise its limit, or close connections."
            : "The check cannot log in, so the server's health is unknown. Correct the check's user, password or files.";
        return new Finding(isFull ? FindingCode.ServerFull : FindingCode.LoginRefused, $"{message} The check says: {login.Detail}")
        {
            Service = login.Service,
            Node = node,
            // Each replica has its own password files, and its own address.
            IsOfCluster = isFull || !isCheck,
        };
    }
}
