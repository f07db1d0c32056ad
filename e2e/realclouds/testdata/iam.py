"""Evaluates logged AWS requests with moto's IAM policy engine, and prints each denial. Usage: iam.py POLICY LOG

The access key names the caller: "operator" has POLICY, "node" has the workers' role, and "admin" is unrestricted.
"""

import json
import sys
from pathlib import Path

from moto.core import DEFAULT_ACCOUNT_ID as ACCOUNT
from moto.iam.access_control import IAMPolicy, PermissionResult
from moto.iam.policy_conditions import CONDITION_OPERATIONS

IAM = f"arn:aws:iam::{ACCOUNT}:"
CONTEXT_KEYS = {"aws:RequestedRegion", "iam:AWSServiceName"}


def load(text: str) -> IAMPolicy:
    """Rejects the conditions that moto would treat as true without evaluating them."""
    for statement in json.loads(text)["Statement"]:
        for operator, keys in statement.get("Condition", {}).items():
            if operator not in CONDITION_OPERATIONS or not set(keys) <= CONTEXT_KEYS:
                sys.exit(f"cannot evaluate the condition {operator} {keys}")
    return IAMPolicy(text)


def authorizations(service: str, action: str, params: dict[str, str], roles: dict[str, str]) -> list[tuple[str, str, str]]:
    """Returns the action, resource and linked service of a request and of its dependent actions."""
    resource = "*"  # matches only statements that apply to all resources
    if "InstanceProfileName" in params:
        resource = IAM + "instance-profile/" + params["InstanceProfileName"]
    elif "RoleName" in params:
        resource = IAM + "role/" + params["RoleName"]
    out = [(f"{'tag' if service == 'tagging' else service}:{action}", resource, "")]

    if "TagSpecification.1.ResourceType" in params:
        out.append(("ec2:CreateTags", resource, ""))
    if action.startswith("Create") and "Tags.member.1.Key" in params:
        out.append((f"{service}:{action.replace('Create', 'Tag') if service == 'iam' else 'AddTags'}", resource, ""))

    profile = params.get("InstanceProfileName" if action == "AddRoleToInstanceProfile" else "IamInstanceProfile.Name")
    if profile in roles:
        out.append(("iam:PassRole", IAM + "role/" + roles[profile], ""))

    for applies, linked, role in [
        (action == "CreateLoadBalancer", "elasticloadbalancing.amazonaws.com", "AWSServiceRoleForElasticLoadBalancing"),
        (params.get("InstanceMarketOptions.MarketType") == "spot", "spot.amazonaws.com", "AWSServiceRoleForEC2Spot"),
    ]:
        if applies:
            out.append(("iam:CreateServiceLinkedRole", f"{IAM}role/aws-service-role/{linked}/{role}", linked))
    return out


def main() -> None:
    policies = {"operator": load(Path(sys.argv[1]).read_text().replace("REGION", "eu-central-1").replace("ACCOUNT", ACCOUNT))}
    roles: dict[str, str] = {}  # by instance profile
    for request in map(json.loads, Path(sys.argv[2]).read_text().splitlines()):
        caller, params = request["Caller"], request["Params"]
        if request["Action"] == "AddRoleToInstanceProfile":
            roles[params["InstanceProfileName"]] = params["RoleName"]
        if request["Action"] == "PutRolePolicy" and params["RoleName"].endswith("-worker"):
            policies["node"] = load(params["PolicyDocument"])
        if caller == "admin":
            continue
        for action, resource, linked in authorizations(request["Service"], request["Action"], params, roles):
            context = {"aws:RequestedRegion": request["Region"], "iam:AWSServiceName": linked}
            if policies[caller].is_action_permitted(action, resource, None, context) != PermissionResult.PERMITTED:
                print(f"the {caller}'s policy denies {action} on {resource} in {request['Region']}")


main()
