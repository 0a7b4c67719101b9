using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Access;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>Reads the roles of the tokens in the log.</summary>
internal static class TokenRoles
{
    /// <summary>Returns the role as it is stored. The words of api_token_file work too.</summary>
    /// <exception cref="Problem">There is no such role.</exception>
    public static string Parse(string text)
    {
        string role = string.Join(' ', text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        try
        {
            return role switch
            {
                "read" => TokenRecord.ReaderRole,
                "order" => TokenRecord.OperatorRole,
                _ when role == TokenRecord.NodeRole || OfApi(role) is not null => role,
                _ => throw Problem.Invalid("role", $"expected node, reader, operator or {GroupScope.RoleSyntax}"),
            };
        }
        catch (StartException error)
        {
            throw Problem.Invalid("role", error.Message);
        }
    }

    /// <summary>Returns null for a role that does not open the REST API.</summary>
    public static ApiRole? OfApi(string role) => role switch
    {
        TokenRecord.OperatorRole => ApiRole.Write,
        TokenRecord.ReaderRole => ApiRole.Read,
        _ => GroupOf(role) is null ? null : ApiRole.Read,
    };

    public static GroupScope? GroupOf(string role) => GroupScope.Read([.. role.Split(' '), "TOKEN"], "group");
}
