from pydantic_settings import BaseSettings


class Settings(BaseSettings):
    shop_name: str = "Example Shop"
    partner_url: str


settings = Settings()
